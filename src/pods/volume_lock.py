"""The lock that a restore sets on each volume (see `import.sh`).

It consists of entries in the volume's admin metadata, which no API call can change:

- `restore_lock` locks the volume.
- `restore_lock:ID` locks it once the restored attachment ID no longer exists. Ceph cannot tell whether that attachment
  was current, and another instance may use the volume by now. The API deletes the entry with the attachment if a compute
  node has confirmed the instance.

The audit deletes the entries of a volume that matches its image. Otherwise, it sets them to the image's size in GiB.
"""

VOLUME_LOCK = "restore_lock"
