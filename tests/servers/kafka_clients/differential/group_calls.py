# SPDX-License-Identifier: Apache-2.0
"""Random requests of consumer groups.

A JoinGroup or SyncGroup can block until other members send theirs. A step sends one only if DescribeGroups shows its effect, or together
with all that it waits for. So the order in which a server reads its connections never matters, and no timeout ever passes.
"""
import itertools
import struct
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from tests.servers.kafka_clients.differential.codec import Message
from tests.servers.kafka_clients.differential.pair import Sent, Server
from tests.servers.kafka_clients.differential.world import TOPICS, World
from tests.support.kafka_wire import sized, string
from tests.support.waiting import wait_for

GROUPS = ("billing", "search", "mail größe")
ASSIGNORS = ("range", "roundrobin", "sticky")  # all members prefer them in this order, because Kafka breaks a tie arbitrarily
SESSION_MS = 1_800_000
MEMBER_ID_REQUIRED = 79
PREPARING, COMPLETING, STABLE = "PreparingRebalance", "CompletingRebalance", "Stable"


def subscription(topics: Sequence[str], user_data: bytes = b"") -> bytes:
    return struct.pack(">hi", 0, len(topics)) + b"".join(map(string, topics)) + sized(user_data)


@dataclass
class Group:
    name: str
    state: str = "Dead"
    generation: int = 0
    leader: str = ""
    protocol: str = ""
    members: dict[str, Message] = field(default_factory=dict)  # the last JoinGroup request that each has had accepted
    joining: dict[str, Sent] = field(default_factory=dict)
    former: list[str] = field(default_factory=list)


class GroupCalls:
    def __init__(self, world: World) -> None:
        self.world, self.pair, self.rng = world, world.pair, world.rng
        self.groups = [Group(name) for name in GROUPS]
        self.clients = itertools.count()

    def steps(self) -> dict[Callable[[], None], float]:
        return {self.join: 8, self.advance: 8, self.sync: 3, self.heartbeat: 4, self.leave: 3, self.commit: 8, self.fetch_offsets: 8,
                self.delete_offsets: 2, self.describe: 2, self.list_groups: 2, self.delete: 1.5, self.find_coordinator: 1}

    def close(self) -> None:
        for connection in (each for group in self.groups for sent in group.joining.values() for each in sent.connections):
            connection.socket.close()

    def group(self) -> Group:
        return self.rng.choice(self.groups)

    def membership_group(self) -> Group:
        return self.world.mostly(self.group(), Group(""), probability=0.02)

    def group_names(self) -> list[str]:
        return self.world.some(GROUPS) + self.world.mostly([], ["unknown"], probability=0.2)

    def identity(self, group: Group) -> Message:
        """Usually that of a current member."""
        member = self.rng.choice(self.world.mostly(sorted(group.members) or [""], group.former or [""], ["stranger"], [""], probability=0.15))
        instance = group.members.get(member, {}).get("GroupInstanceId")
        return {"GroupId": group.name, "MemberId": member, "GroupInstanceId": self.world.mostly(instance, None, "left", "right", probability=0.15),
                "GenerationId": self.world.mostly(group.generation, group.generation - 1, group.generation + 1, -1, probability=0.15)}

    @staticmethod
    def snapshot(server: Server, group: Group) -> tuple[str, set[str]]:
        described = server.normalise(server.call("DescribeGroups", 0, {"Groups": [group.name]}))["Groups"][f"[{group.name}]"]
        return described["GroupState"], {member["MemberId"] for member in described["Members"].values()}

    def receive_join(self, group: Group, sent: Sent) -> Message:
        response = self.pair.receive(sent)
        if not response["ErrorCode"]:
            group.generation, group.protocol = response["GenerationId"], response["ProtocolName"]
            if response["Members"]:
                group.leader = response["MemberId"]
        return response

    def observe(self, group: Group) -> None:
        """Receives the joins that must have ended, and compares the group."""
        if not group.name:
            return
        self.world.commit_marker(self.pair.kafka)
        state, members = self.snapshot(self.pair.kafka, group)
        group.former += sorted(group.members.keys() - members)
        group.members = {member: request for member, request in group.members.items() if member in members}
        if state == PREPARING and members <= group.joining.keys():  # the first rebalance ends after a delay
            state = COMPLETING
        for member in [member for member in group.joining if state != PREPARING or member not in members]:
            self.receive_join(group, group.joining.pop(member))
        if group.leader not in members:
            group.leader = min(members, default="")
        group.state = self.pair.call("DescribeGroups", {"Groups": [group.name]})["Groups"][f"[{group.name}]"]["GroupState"]

    def protocols(self, instance: str | None) -> list[Message]:
        """A static member always subscribes to the same topics; probes.py has the other case."""
        metadata = subscription(TOPICS[:2] if instance else self.rng.choice((TOPICS[:1], TOPICS[1:3])), self.rng.choice((b"", b"user data")))
        return [{"Name": name, "Metadata": metadata} for name in self.world.mostly(ASSIGNORS[:2], ASSIGNORS[1:], ASSIGNORS[2:], ASSIGNORS, probability=0.3)]

    def join_request(self, group: Group) -> Message:
        instance = self.world.mostly(None, "left", "right", probability=0.4)
        request = {"GroupId": group.name, "SessionTimeoutMs": SESSION_MS, "RebalanceTimeoutMs": SESSION_MS, "MemberId": "", "GroupInstanceId": instance,
                   "ProtocolType": self.world.mostly("consumer", "connect"), "Protocols": self.protocols(instance)}
        defect = self.world.mostly({}, {"SessionTimeoutMs": 10}, {"SessionTimeoutMs": SESSION_MS + 1}, {"ProtocolType": ""}, {"Protocols": []},
                                   {"MemberId": self.rng.choice([*group.former, "stranger"])}, probability=0.15)
        if group.members and (len(group.members) > 2 or self.world.chance(0.4)):
            member = self.rng.choice(sorted(group.members))
            changed = {"Protocols": self.protocols(group.members[member]["GroupInstanceId"])}
            known = group.members[member] | self.world.mostly({}, changed, changed, {"ProtocolType": "other"}, probability=0.4)
            if known["GroupInstanceId"] and self.world.chance(0.6):
                return known | {"MemberId": ""} | defect
            if group.state != PREPARING:
                return known | {"MemberId": member} | self.world.mostly(defect, {"GroupInstanceId": self.rng.choice(("left", "right"))})
            return request | {"MemberId": "stranger"}
        return request | defect

    def join(self) -> None:
        group = self.membership_group()
        request = self.join_request(group)
        client = request["GroupInstanceId"] or f"client{next(self.clients)}"
        response = self.send_join(group, request, client)
        if response and response["ErrorCode"] == MEMBER_ID_REQUIRED:
            offered = {"GroupId": group.name, "MemberId": response["MemberId"]}
            if self.world.chance(0.15):
                self.pair.call("Heartbeat", offered | {"GenerationId": group.generation})
                self.pair.call("LeaveGroup", offered | {"Members": [offered]})
                self.observe(group)
            else:
                self.send_join(group, request | offered, client)

    def send_join(self, group: Group, request: Message, client: str) -> Message | None:
        """Returns the response, unless the request has changed the group."""
        sent = self.pair.send("JoinGroup", self.pair.version("JoinGroup", 5 if request["GroupInstanceId"] else 0), request, client, may_block=True)

        def changed(server: Server) -> bool:
            state, members = self.snapshot(server, group)
            return bool(members) and (state, members) != (group.state, group.members.keys())
        for server, connection in zip(self.pair.servers, sent.connections, strict=True):
            wait_for(lambda server=server, connection=connection: connection.has_response() or changed(server), f"an effect of {sent}", interval=0.002)
        self.world.commit_marker(self.pair.kafka)
        response = None
        if changed(self.pair.kafka):
            member = min(self.snapshot(self.pair.kafka, group)[1] - group.members.keys(), default=request["MemberId"])
            if request["GroupInstanceId"] and group.members.get(group.leader, {}).get("GroupInstanceId") == request["GroupInstanceId"]:
                group.leader = member
            group.members[member], group.joining[member] = request, sent
        else:
            response = self.receive_join(group, sent)
            if not response["ErrorCode"]:
                group.members[response["MemberId"]] = request
        self.observe(group)
        return response

    def advance(self) -> None:
        """Completes the current phase of a rebalance."""
        group = self.rng.choice([group for group in self.groups if group.state in (PREPARING, COMPLETING)] or self.groups)
        if group.state == PREPARING:
            for member in sorted(group.members.keys() - group.joining.keys()):
                request = group.members[member] | {"MemberId": member}
                group.joining[member] = self.pair.send("JoinGroup", self.pair.version("JoinGroup"), request, may_block=True)
            for member in list(group.joining):
                self.receive_join(group, group.joining.pop(member))
        elif group.state == COMPLETING:
            members = sorted(group.members)
            assignments = [{"MemberId": member, "Assignment": self.rng.randbytes(8)} for member in [*members, "stranger"] if self.world.chance(0.8)]
            requests = [{"GroupId": group.name, "GenerationId": group.generation, "MemberId": member, "Assignments": assignments * (member == group.leader)}
                        for member in self.rng.sample(members, len(members))]
            for sent in [self.send_sync(group, request) for request in requests]:
                self.pair.receive(sent)
        self.observe(group)

    def send_sync(self, group: Group, request: Message) -> Sent:
        described = self.pair.kafka.call("DescribeGroups", 0, {"Groups": [group.name]})["Groups"][0]
        names = {"ProtocolType": described["ProtocolType"], "ProtocolName": group.protocol}
        return self.pair.send("SyncGroup", self.pair.version("SyncGroup"), names | request, may_block=True)

    def sync(self) -> None:
        group = self.membership_group()
        request = self.identity(group)
        if group.state == COMPLETING and request["MemberId"] != group.leader:
            request["GenerationId"] = group.generation + 1  # a valid one would block
        wrong = self.world.mostly({}, {"ProtocolType": "other"}, {"ProtocolName": "other"}, {"ProtocolName": None}, probability=0.3)
        self.pair.receive(self.send_sync(group, request | wrong))
        self.observe(group)

    def heartbeat(self) -> None:
        self.pair.call("Heartbeat", self.identity(self.membership_group()))

    def leave(self) -> None:
        group = self.membership_group()
        members = [self.identity(group) for _ in range(self.world.mostly(1, 0, 2, 2, probability=0.3))]
        if len(group.members) > 2:  # Kafka would choose any of the others as the next leader
            instance = group.members[group.leader]["GroupInstanceId"]
            members = [member for member in members if member["MemberId"] != group.leader and not (instance and member["GroupInstanceId"] == instance)]
        self.pair.call("LeaveGroup", {"GroupId": group.name, "MemberId": members[0]["MemberId"] if members else "stranger", "Members": members})
        self.observe(group)

    def offsets(self, partitions: dict[str, list[int]]) -> list[Message]:
        return [{"Name": name, "Partitions": [{"PartitionIndex": index, "CommittedOffset": self.world.offset(name, index),
                                               "CommittedLeaderEpoch": self.rng.choice((-1, 0)),
                                               "CommittedMetadata": self.world.mostly("", None, "größe", "m" * 4096, "é" * 4096, "m" * 4097, probability=0.3)}
                                              for index in indexes + self.world.mostly([], indexes[:1])]} for name, indexes in partitions.items()]

    def commit(self) -> None:
        identity = self.identity(self.group())
        if not identity["MemberId"] and self.world.chance(0.8):
            identity |= {"GenerationId": -1, "GroupInstanceId": None}
        request = identity | {"GenerationIdOrMemberEpoch": identity["GenerationId"], "Topics": self.offsets(self.world.partitions())}
        self.world.note_commit(identity["GroupId"], self.pair.call("OffsetCommit", request))
        self.world.commit_marker(self.pair.kafka)

    def fetch_offsets(self) -> None:
        version, name, partitions = self.pair.version("OffsetFetch"), self.group().name, self.world.partitions()
        if self.world.pending and self.world.chance(0.5):
            name, topic, index = self.rng.choice(sorted(self.world.pending))
            version, partitions = self.pair.version("OffsetFetch", 7), partitions | {topic: [index]}
        topics = [{"Name": topic, "PartitionIndexes": indexes} for topic, indexes in partitions.items()]
        group = {"GroupId": name, "Topics": None if version >= 2 and self.world.chance(0.5) else topics}
        is_overridden = any(pending.is_overridden for key, pending in self.world.pending.items() if key[0] == name)  # probes.py has that case
        self.send_offset_fetch(group | {"Groups": [group], "RequireStable": not is_overridden and self.world.chance(0.7)}, version)

    def send_offset_fetch(self, request: Message, version: int | None = None) -> None:
        def annotate(kafka: Message, sluice: Message) -> None:
            """Adds what the list of differences needs to know about each offset."""
            for key, topic in kafka["Topics"].items():
                for index, found in topic["Partitions"].items():
                    resumed = self.world.resumed_offset(topic["Name"], found["PartitionIndex"], found["CommittedOffset"])
                    for each in found, sluice["Topics"].get(key, {}).get("Partitions", {}).get(index, {}):
                        each["resumed_offset"] = resumed
        self.pair.call("OffsetFetch", request, version, annotate)

    def delete_offsets(self) -> None:
        topics = [{"Name": name, "Partitions": [{"PartitionIndex": index} for index in indexes]} for name, indexes in self.world.partitions().items()]
        if (group := self.group()).state != PREPARING:  # probes.py has that case
            self.pair.call("OffsetDelete", {"GroupId": group.name, "Topics": topics})

    def describe(self) -> None:
        self.pair.call("DescribeGroups", {"Groups": self.group_names(), "IncludeAuthorizedOperations": self.world.chance(0.5)})

    def list_groups(self) -> None:
        states = self.world.mostly([], self.world.some((STABLE, "Empty", "empty", PREPARING, COMPLETING, "Dead", "Other")), probability=0.6)
        self.pair.call("ListGroups", {"StatesFilter": states, "TypesFilter": self.world.mostly([], ["classic"], ["Consumer"], probability=0.4)})

    def delete(self) -> None:
        self.pair.call("DeleteGroups", {"GroupsNames": self.group_names()})
        for group in self.groups:
            self.observe(group)

    def find_coordinator(self) -> None:
        name = self.group().name
        self.pair.call("FindCoordinator", {"Key": name, "CoordinatorKeys": [name], "KeyType": self.world.mostly(0, 1, 9, probability=0.6)})
