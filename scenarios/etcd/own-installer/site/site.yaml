baseImage: debian:13
hosts:
  kv-1: { address: 192.0.2.21 }
  kv-2: { address: 192.0.2.22 }
  kv-3: { address: 192.0.2.23 }
install: { playbook: ../ansible/site.yml, inventory: ../ansible/hosts.ini }
