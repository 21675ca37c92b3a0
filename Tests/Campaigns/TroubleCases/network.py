"""The network of a case: one namespace for each host, and a router with a firewall between them.

The judge runs on the router. The firewall filters only forwarded packets, so no fault separates it from a member.
"""

from pathlib import Path

from harness.programs import run

from .words import name

CLIENT_PORT = 2379
PEER_PORT = 2380
METRICS_PORT = 2381
SSH_PORT = 22
LOOPBACK = "127.0.0.1"
ROUTER = "192.0.2.1"
OPERATOR = "192.0.2.2"
BALANCER = "192.0.2.3"
# Jumbo frames leave room between the largest handshake and the largest packet. See `drop_large_packets`.
MTU_BYTES = 9000
LARGE_PACKET_BYTES = 4000
ACTIONS = {"drop": "drop", "reset": "reject with tcp reset"}


def address(member: int) -> str:
    return f"192.0.2.{10 + member}"


def on_host(host: str) -> list[str]:
    """The prefix that runs a command on a host: "operator", "balancer" or the name of a member."""
    return ["nsenter", f"--net=/run/netns/{host}"]


def create(size: int, other_hosts: dict[str, str] | None = None) -> None:
    """`other_hosts` maps the names of additional hosts to their addresses."""
    hosts = {"operator": OPERATOR, "balancer": BALANCER, **(other_hosts or {})}
    hosts.update({name(member): address(member) for member in range(size)})
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
    router = ["link set lo up"]
    for host, host_address in hosts.items():
        router.append(f"netns add {host}")
        router.append(f"link add name {host} mtu {MTU_BYTES} type veth peer name eth0 mtu {MTU_BYTES} netns {host}")
        router.append(f"address add {ROUTER} peer {host_address} dev {host}")
        router.append(f"link set dev {host} up")
    run(["ip", "-batch", "-"], "\n".join(router))
    for host, host_address in hosts.items():
        commands = [
            "link set lo up",
            f"address add {host_address} peer {ROUTER} dev eth0",
            "link set eth0 up",
            f"route add 192.0.2.0/24 via {ROUTER}",
        ]
        run([*on_host(host), "ip", "-batch", "-"], "\n".join(commands))
    firewall("add table ip trouble", "add chain ip trouble faults { type filter hook forward priority 0; }")


def firewall(*commands: str) -> None:
    run(["nft", "-f", "-"], "\n".join(commands) + "\n")


def add_rules(*rules: str) -> None:
    firewall(*(f"add rule ip trouble faults {rule}" for rule in rules))


def heal() -> None:
    firewall("flush chain ip trouble faults")


def cut_links(cuts: list[list[int]], level: str, how: str) -> None:
    packets = "ip protocol tcp" if level == "packets" else f"tcp dport {PEER_PORT}"
    routes = [f"ip saddr {address(source)} ip daddr {address(target)}" for source, target in cuts]
    add_rules(*(f"{route} {packets} {ACTIONS[how]}" for route in routes))


def cut_operator(member: int, how: str) -> None:
    """The firewall lets only ssh pass."""
    add_rules(f"ip saddr {OPERATOR} ip daddr {address(member)} tcp dport != {SSH_PORT} {ACTIONS[how]}")


def unplug(member: int) -> None:
    add_rules(f"ip saddr {address(member)} drop", f"ip daddr {address(member)} drop")


def drop_large_packets(member: int) -> None:
    """Acts like a wrong MTU between a member and its peers: heartbeats arrive, but large entries do not."""
    large = f"ip daddr {address(member)} meta length > {LARGE_PACKET_BYTES}"
    add_rules(f"{large} tcp dport {PEER_PORT} drop", f"{large} tcp sport {PEER_PORT} drop")
