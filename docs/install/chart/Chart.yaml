apiVersion: v2
name: pawl
description: A clustered job scheduler
version: 0.8.0
