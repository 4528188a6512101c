apiVersion: v2
name: carts
description: A Redis with a nightly backup
version: 1.0.0
