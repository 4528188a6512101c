/**
 * Gives a machine its own D-Bus, which `hostnamectl`, `timedatectl` and an ordinary user's `systemctl` need. The bus
 * starts with its first client, so it adds nothing to a boot. Its files are the machine's own, because the host may have
 * none, or those of dbus-broker.
 */
import type { Disk } from "./disk/disk.ts";

/** The services of systemd that the bus starts on demand. Others that the host has installed are not the machine's. */
const BUS_NAMES = ["systemd1", "hostname1", "locale1", "login1", "timedate1"].map((name) => `org.freedesktop.${name}`);

const CONFIG_FILE = "/etc/dbus-1/machine.conf";
const SERVICES_FOLDER = "/etc/dbus-1/system-services";

const SOCKET_UNIT = `[Unit]
Description=D-Bus System Message Bus Socket
[Socket]
ListenStream=/run/dbus/system_bus_socket
`;

const SERVICE_UNIT = `[Unit]
Description=D-Bus System Message Bus
Requires=dbus.socket
[Service]
# The system's own, where it has one.
ExecStart=/bin/sh -c 'PATH=/usr/bin:$$PATH; exec dbus-daemon --config-file=${CONFIG_FILE} --address=systemd: --nofork --systemd-activation'
`;

/**
 * The policy of dbus-daemon's own system.conf. The daemon stays root, since a machine may have no other user. It leaves
 * every start to systemd, but insists on a helper program.
 */
const CONFIG = `<busconfig>
  <type>system</type>
  <listen>unix:path=/run/dbus/system_bus_socket</listen>
  <auth>EXTERNAL</auth>
  <apparmor mode="disabled"/>
  <servicedir>${SERVICES_FOLDER}</servicedir>
  <servicehelper>/bin/false</servicehelper>
  <policy context="default">
    <allow user="*"/>
    <allow send_type="signal"/>
    <allow send_requested_reply="true" send_type="method_return"/>
    <allow send_requested_reply="true" send_type="error"/>
    <allow receive_sender="*"/>
    <allow send_destination="org.freedesktop.DBus"/>
    <deny send_destination="org.freedesktop.DBus" send_interface="org.freedesktop.DBus" send_member="UpdateActivationEnvironment"/>
  </policy>
  <includedir>/usr/share/dbus-1/system.d</includedir>
  <includedir>/etc/dbus-1/system.d</includedir>
</busconfig>
`;

/** Writes the files of the bus. It runs from the next boot on, or once `dbus.socket` is started. */
export async function installSystemBus(disk: Disk): Promise<void> {
  await disk.write(CONFIG_FILE, CONFIG);
  for (const name of BUS_NAMES) {
    await disk.symlink(`/usr/share/dbus-1/system-services/${name}.service`, `${SERVICES_FOLDER}/${name}.service`);
  }

  await disk.write("/etc/systemd/system/dbus.socket", SOCKET_UNIT);
  await disk.write("/etc/systemd/system/dbus.service", SERVICE_UNIT);
  // logind would try to load this module.
  await disk.symlink("/dev/null", "/etc/systemd/system/modprobe@drm.service");
  await disk.symlink("/etc/systemd/system/dbus.socket", "/etc/systemd/system/sockets.target.wants/dbus.socket");
}
