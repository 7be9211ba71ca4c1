# Part of patch.yaml. Polls until the run has ended, and then sets `result`, or until the host is unreachable.
- when: result is not defined
  block:
    - name: Wait for the host
      ansible.builtin.wait_for_connection: {timeout: 3600, sleep: 5}

    - name: Wait for the end of the run
      ansible.builtin.command: sundog status --json
      register: poll
      until: >-
        poll.rc | default(1) == 0
        and (poll.stdout | from_json).patch.state | default("running") != "running"
        and (poll.stdout | from_json).patch.since != previous_start | int
      retries: 1440
      delay: 10
      changed_when: false
      ignore_unreachable: true

    - name: Keep the result
      ansible.builtin.set_fact:
        result: "{{ (poll.stdout | from_json).patch }}"
      when: poll is not unreachable
