"""What a kubelet does for volumes: it attaches disks, and mounts and updates the volumes of pods."""
