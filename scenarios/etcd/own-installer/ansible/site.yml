# Installs etcd with TLS. The CA stays on the machine that runs Ansible.
- name: Install etcd
  hosts: etcd
  become: true
  gather_facts: false
  vars:
    cluster_state: new
    pki: /root/etcd-pki
  tasks:
    - name: Create the CA
      delegate_to: localhost
      run_once: true
      ansible.builtin.shell:
        cmd: >-
          install -d -m 700 {{ pki }} &&
          openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 3650 -subj /CN=etcd-ca
          -keyout {{ pki }}/ca.key -out {{ pki }}/ca.crt
        creates: "{{ pki }}/ca.crt"

    - name: Issue the member's certificate
      delegate_to: localhost
      ansible.builtin.command:
        cmd: >-
          openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 365 -subj /CN={{ inventory_hostname }}
          -CA {{ pki }}/ca.crt -CAkey {{ pki }}/ca.key
          -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth
          -addext subjectAltName=IP:{{ hostvars[inventory_hostname].ansible_host }},IP:127.0.0.1
          -keyout {{ pki }}/{{ inventory_hostname }}.key -out {{ pki }}/{{ inventory_hostname }}.crt
        creates: "{{ pki }}/{{ inventory_hostname }}.crt"

    # The package would otherwise start a cluster of its own.
    - name: Install the packages
      ansible.builtin.apt:
        name: [etcd-server, etcd-client]
        update_cache: true
        policy_rc_d: 101

    - name: Create the certificates' directory
      ansible.builtin.file:
        path: /etc/etcd
        state: directory
        mode: "755"

    - name: Copy the certificates
      ansible.builtin.copy:
        src: "{{ pki }}/{{ item.from }}"
        dest: /etc/etcd/{{ item.to }}
        owner: etcd
        mode: "600"
      loop:
        - { from: ca.crt, to: ca.crt }
        - { from: "{{ inventory_hostname }}.crt", to: member.crt }
        - { from: "{{ inventory_hostname }}.key", to: member.key }

    - name: Configure etcd
      ansible.builtin.template:
        src: etcd.env.j2
        dest: /etc/default/etcd
        mode: "644"

    - name: Configure etcdctl
      ansible.builtin.copy:
        content: |
          export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_CACERT=/etc/etcd/ca.crt
          export ETCDCTL_CERT=/etc/etcd/member.crt ETCDCTL_KEY=/etc/etcd/member.key
        dest: /etc/profile.d/etcdctl.sh
        mode: "644"

    - name: Start etcd
      ansible.builtin.systemd:
        name: etcd
        enabled: true
        state: started
