"""The NFS and SMB servers of a node in a lab with `file-servers: true`: NFS-Ganesha and Samba serve its shares."""
