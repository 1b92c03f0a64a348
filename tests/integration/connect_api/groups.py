# SPDX-License-Identifier: Apache-2.0
"""What a lag monitor sees."""
import contextlib

from kafka import KafkaAdminClient
from kafka.errors import KafkaError

from tests.support.waiting import wait_for


def await_groups(servers, expected):
    """`expected` maps each group to its offsets by topic and partition."""
    def groups():
        with contextlib.closing(KafkaAdminClient(bootstrap_servers=servers.split(","))) as admin:
            return {group: {tuple(place): stored.offset for place, stored in admin.list_consumer_group_offsets(group).items()}
                    for group, _ in admin.list_consumer_groups()}

    wait_for(lambda: groups() == expected, f"the groups {expected}", interval=0.2, tolerate=(KafkaError,))
