import { expect, test } from "vitest";
import { qualifiedImageName } from "./load-images.ts";

test.for([
  ["busybox", "docker.io/library/busybox:latest"],
  ["redis:7", "docker.io/library/redis:7"],
  ["docker.io/redis:7", "docker.io/library/redis:7"],
  ["index.docker.io/velero/velero", "docker.io/velero/velero:latest"],
  ["localhost/web", "localhost/web:latest"],
  ["registry.test:5000/web", "registry.test:5000/web:latest"],
  ["redis@sha256:00", "docker.io/library/redis@sha256:00"],
  ["quay.io/team/web:1.2@sha256:00", "quay.io/team/web@sha256:00"],
] as const)("names %s as containerd does", ([image, expected]) => {
  expect(qualifiedImageName(image)).toBe(expected);
});
