// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace sluice::kafka_api {

struct Broker;
class Dispatcher;
class GroupCoordinator;
struct SinkGroups;

// Registers FindCoordinator and the requests about groups, offsets and transactions.
void add_group_handlers(Dispatcher& dispatcher, Broker& broker, GroupCoordinator& coordinator, const SinkGroups& sinks);

}  // namespace sluice::kafka_api
