# Restores etcd on the only kubeadm control plane. All changes since the backup are lost.
- hosts: control_plane
  become: true
  vars:
    peer: https://{{ ansible_default_ipv4.address }}:2380
  tasks:
    - name: Stop the static pods
      ansible.builtin.shell: mkdir -p /etc/kubernetes/stopped && mv /etc/kubernetes/manifests/*.yaml /etc/kubernetes/stopped/
    - name: Wait for them
      ansible.builtin.command: crictl ps --quiet --name '^(etcd|kube-apiserver)$'
      register: running
      until: running.stdout == ""
      retries: 60
      delay: 2
    - name: Keep the old data
      ansible.builtin.command: mv /var/lib/etcd /var/lib/etcd.old
    - name: Restore the snapshot
      ansible.builtin.command: >
        etcdutl snapshot restore /var/backups/etcd.db --data-dir /var/lib/etcd --name {{ ansible_hostname }}
        --initial-advertise-peer-urls {{ peer }} --initial-cluster {{ ansible_hostname }}={{ peer }}
        --bump-revision 1000000000 --mark-compacted
    - name: Start the static pods
      ansible.builtin.shell: mv /etc/kubernetes/stopped/*.yaml /etc/kubernetes/manifests/

- hosts: control_plane:workers
  become: true
  gather_facts: false
  tasks:
    - name: Restart the kubelet
      ansible.builtin.systemd: { name: kubelet, state: restarted }

- hosts: control_plane
  become: true
  gather_facts: false
  tasks:
    - name: Wait for the API
      ansible.builtin.command: kubectl --request-timeout=5s get --raw /readyz
      register: ready
      until: ready is succeeded
      retries: 60
      delay: 2
