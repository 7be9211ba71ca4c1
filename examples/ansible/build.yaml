# Builds the pair, and applies later changes of cluster.yaml. A second run changes nothing.
- name: Build a Sundog pair
  hosts: pair
  gather_facts: false
  # The decisions about the key and the pool need the answers of both hosts.
  any_errors_fatal: true
  vars:
    key_files: "{{ ansible_play_hosts | map('extract', hostvars, 'key_file') | map(attribute='stdout') | select | list }}"
    is_new_cluster: "{{ ansible_play_hosts | map('extract', hostvars, ['installed', 'stat', 'exists']) is not any }}"
  tasks:
    - name: Require both hosts, and a value for each secret
      ansible.builtin.assert:
        that:
          - ansible_play_hosts | sort == groups.pair | sort
          - sundog_secrets.values() is all
        quiet: true
      run_once: true

    - name: Look for the package
      ansible.builtin.command: pkg list sundog
      register: package
      changed_when: false
      failed_when: false

    - name: Install the package
      when: package.rc != 0
      block:
        - name: Copy the package
          ansible.builtin.copy: {src: "{{ sundog_package }}", dest: /root/sundog.p5p, mode: "0600"}
        - name: Run pkg
          ansible.builtin.shell: >-
            pkg install -I -g /root/sundog.p5p sundog &&
            pkg set-publisher --set-property nochild=True sundog && rm /root/sundog.p5p

    - name: Keep the votes out of the boot environment
      ansible.builtin.command: sundog node separate-var --json
      register: moved
      changed_when: moved.rc == 0 and (moved.stdout | from_json).changed

    - name: Read the cluster key
      ansible.builtin.shell: test ! -f /etc/sundog/key || cat /etc/sundog/key
      register: key_file
      changed_when: false
      no_log: true

    - name: Draw a key for a new cluster
      ansible.builtin.command: openssl rand -base64 32
      register: new_key
      when: not key_files
      run_once: true
      no_log: true

    - name: Give the key to a host that has none
      ansible.builtin.copy:
        content: "{{ key_files[0] if key_files else new_key.stdout }}\n"
        dest: /etc/sundog/key
        mode: "0600"
      when: not key_file.stdout
      no_log: true

    # Without a running coordinator, the command writes only its own host's file.
    - name: Set the secrets
      ansible.builtin.command:
        cmd: sundog secret set {{ item }} --json
        stdin: "{{ sundog_secrets[item] }}"
      loop: "{{ sundog_secrets | list }}"
      register: secret
      changed_when: secret.rc == 0 and (secret.stdout | from_json).changed
      throttle: 1
      no_log: true

    # Only 'sundog apply' writes /etc/sundog/cluster.yaml.
    - name: Copy the configuration
      ansible.builtin.copy: {src: cluster.yaml, dest: /root/sundog/, mode: "0600"}

    - name: Look for an installed configuration
      ansible.builtin.stat: {path: /etc/sundog/cluster.yaml}
      register: installed

    # Once a host has a configuration, only the cluster may import the pool. Without -f, no used disk is overwritten.
    - name: Create the pool, and leave it exported
      ansible.builtin.shell: |
        set -e
        zpool import 2>&1 | grep 'pool: {{ sundog_pool }}$' && exit
        zpool list {{ sundog_pool }} || zpool create -o cachefile=none {{ sundog_pool }} {{ sundog_pool_devices }}
        zpool export {{ sundog_pool }}
      when: is_new_cluster
      run_once: true

    - name: Install the first configuration
      ansible.builtin.command: sundog apply /root/sundog/cluster.yaml
      when: not installed.stat.exists

    - name: Read the state of Sundog
      ansible.builtin.command: svcs -H -o state svc:/system/sundog:default
      register: service
      changed_when: false

    - name: Start Sundog
      ansible.builtin.command: svcadm enable -r sundog
      when: service.stdout != "online"

    - name: Wait until the node has joined
      ansible.builtin.command: sundog node wait {{ inventory_hostname }}
      changed_when: false

    - name: Apply the configuration
      ansible.builtin.command: >-
        sundog apply /root/sundog/cluster.yaml --rollback --json {{ '--yes' if sundog_may_interrupt | bool else '' }}
      register: applied
      changed_when: applied.rc == 0 and (applied.stdout | from_json).changed
      run_once: true

    - name: Wait until the cluster is healthy
      ansible.builtin.command: sundog health --wait 5m
      changed_when: false
      run_once: true
