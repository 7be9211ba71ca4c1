# Patches the operating system of both hosts. The cluster does the work, so it continues if Ansible is interrupted.
- name: Patch a Sundog pair
  hosts: pair[0]
  gather_facts: false
  tasks:
    - name: Read the previous run
      ansible.builtin.command: sundog status --json
      register: status
      changed_when: false

    # A run that is in progress is only followed.
    - name: Start the run
      ansible.builtin.command:
        argv: [sundog, upgrade, --os, --no-wait, --json, "--pkg-args={{ sundog_pkg_args }}"]
      register: plan
      changed_when: plan.rc == 0 and (plan.stdout | from_json).changed
      when: (status.stdout | from_json).patch.state | default("") != "running"

    - name: Follow the run
      when: plan is skipped or (plan.stdout | from_json).started
      vars:
        # The status may show the previous run for another moment.
        previous_start: "{{ 0 if plan is skipped else (status.stdout | from_json).patch.since | default(0) }}"
      block:
        # This host reboots once. The other rounds are for a connection that breaks.
        - name: Poll across the reboot
          ansible.builtin.include_tasks: poll.yaml
          loop: "{{ range(4) | list }}"

        - name: Report the result
          ansible.builtin.assert:
            that: result.state | default("") == "done"
            success_msg: "{{ result.text | default('') }}"
            fail_msg: >-
              {{ [result.text, result.problem, result.remedy] | join('; ') if result is defined
                 else 'the run has not ended; see sundog status' }}

    - name: Wait until the cluster is healthy
      ansible.builtin.command: sundog health --wait 5m
      changed_when: false
