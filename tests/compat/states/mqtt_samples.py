# SPDX-License-Identifier: Apache-2.0
"""The session and the stored filters of mqtt_source."""
import re

from tests.compat.states.sample import SourceSample, rows
from tests.support.catalogue import run
from tests.support.catalogue_brokers import BrokerCase

USES_ADAPTER = True


class Session(SourceSample):
    plugin, file, connection = "mqtt_source", "mqtt_source.json", BrokerCase.connection

    def record(self):
        self.connect(self.connection() | {"topics": ["kept", "removed"]})
        self.wait_until_running()
        self.server.publish("kept", rows(0, 6))
        state = self.state_after(6)
        [client_id] = set(re.findall(r" as (\S+) \(p\d, c0", (self.server.directory / "server.log").read_text()))
        self.freeze(state=state, client_id=client_id)

    def test_resumes_its_session_and_unsubscribes_a_removed_filter(self):
        frozen = self.thaw()
        run(*self.server.client("sub", "kept", "-t", "removed", "-c", "-i", frozen["client_id"], "-x", "3600", "-E"))
        self.server.publish("kept", rows(6, 9))
        self.resume_from(frozen["state"], self.connection() | {"topics": ["kept"]})
        self.expect(rows(6, 9))
        self.server.publish("removed", rows(100, 101))
        self.server.publish("kept", rows(9, 10))
        self.expect_exactly(rows(6, 10))
