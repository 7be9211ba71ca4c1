"""The lab's shared disks as a node sees them, and the faults that can be injected into them."""
