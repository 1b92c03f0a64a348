// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/handlers/group_handlers.hpp"

#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {

void add_group_handlers(Dispatcher& dispatcher, Broker& broker, GroupCoordinator& coordinator, const SinkGroups& sinks) {
  const auto add = [&]<typename Request>(void (*handle)(GroupService, Call<Request>)) {
    dispatcher.add<Request>(std::bind_front(handle, GroupService{broker, coordinator, sinks}));
  };
  add(handle_delete_groups);
  add(handle_describe_groups);
  add(handle_find_coordinator);
  add(handle_heartbeat);
  add(handle_join_group);
  add(handle_leave_group);
  add(handle_list_groups);
  add(handle_offset_commit);
  add(handle_offset_delete);
  add(handle_offset_fetch);
  add(handle_sync_group);
  add(handle_init_producer_id);
  add(handle_add_partitions_to_txn);
  add(handle_add_offsets_to_txn);
  add(handle_txn_offset_commit);
  add(handle_end_txn);
  add(handle_describe_transactions);
  add(handle_list_transactions);
}

}  // namespace sluice::kafka_api
