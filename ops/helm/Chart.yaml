apiVersion: v2
name: op-shared-sequencer
description: An operator of a shared sequencer set for the OP Stack, or a chain owner's follower
version: 0.1.0
# For sidecar containers and ReadWriteOncePod volumes.
kubeVersion: ">=1.29.0-0"
