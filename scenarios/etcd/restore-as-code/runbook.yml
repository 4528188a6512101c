# Restores all members from the snapshot that each of them has.
- hosts: etcd
  become: true
  vars:
    cluster: "{% for host in groups.etcd %}{{ host }}=https://{{ hostvars[host].ansible_default_ipv4.address }}:2380,{% endfor %}"
  tasks:
    - name: Stop if the member has data
      ansible.builtin.command: test ! -e /var/lib/etcd/member
    - name: Stop etcd
      ansible.builtin.systemd: { name: etcd, state: stopped }
    - name: Restore the snapshot
      ansible.builtin.command: >
        etcdutl snapshot restore {{ snapshot }} --data-dir /var/lib/etcd --name {{ inventory_hostname }}
        --initial-advertise-peer-urls https://{{ ansible_all_ipv4_addresses[0] }}:2380 --initial-cluster {{ cluster[:-1] }}
        --bump-revision 1000000000 --mark-compacted
    - name: Give the data to etcd
      ansible.builtin.file: { path: /var/lib/etcd, owner: etcd, group: etcd, recurse: true }
    - name: Start etcd
      ansible.builtin.systemd: { name: etcd, state: started }
