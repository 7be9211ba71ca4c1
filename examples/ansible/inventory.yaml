# The two hosts, by their node names in cluster.yaml. docs/examples/ansible.md explains the playbooks.
pair:
  hosts:
    n1:
    n2:
  vars:
    ansible_user: root
    ansible_python_interpreter: /usr/bin/python3

    # The file that pkg/build has written, on the machine that runs Ansible.
    sundog_package: sundog.p5p
    # A new cluster gets this pool, unless it exists. The devices are written as for 'zpool create'.
    sundog_pool: tank
    sundog_pool_devices: mirror c0t1d0s0 c0t2d0s0
    # The password files that cluster.yaml names. In production, take the values from ansible-vault.
    sundog_secrets:
      bmc: "{{ lookup('env', 'BMC_PASSWORD') }}"
    # Whether a change of cluster.yaml may stop resources or remove nodes.
    sundog_may_interrupt: false
    # Further arguments of 'pkg update', such as --accept.
    sundog_pkg_args: ""
