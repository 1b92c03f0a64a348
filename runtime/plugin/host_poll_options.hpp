// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/abi/blocks.h>
#include <sluice/abi/poll_options.h>
#include <sluice/abi/record_limit.h>
#include <sluice/abi/rejection.h>

#include "runtime/plugin/host_table.hpp"
#include "runtime/plugin/poll_writer.hpp"

namespace sluice::plugin {

// The host's side of sluice.poll-options/1, sluice.record-limit/1 and sluice.blocks/1: forwards to the running poll. Worker thread. Lives
// as long as the source instance.
class HostPollOptions {
 public:
  explicit HostPollOptions(HostTable& host) {
    host.offer(SLUICE_EXTENSION_POLL_OPTIONS, &table_);
    host.offer(SLUICE_EXTENSION_RECORD_LIMIT, &limit_table_);
    host.offer(SLUICE_EXTENSION_BLOCKS, &blocks_table_);
    host.offer(SLUICE_EXTENSION_REJECTION, this);
  }
  HostPollOptions(const HostPollOptions&) = delete;
  HostPollOptions& operator=(const HostPollOptions&) = delete;

  // Null between polls.
  void set_poll(PollWriter* poll) { poll_ = poll; }

 private:
  static sluice_status on_set_topic(void* self, sluice_text topic) noexcept {
    PollWriter* const poll = static_cast<HostPollOptions*>(self)->poll_;
    return poll == nullptr ? SLUICE_FAILED : poll->set_topic(topic);
  }
  static sluice_status on_request_result(void* self) noexcept {
    PollWriter* const poll = static_cast<HostPollOptions*>(self)->poll_;
    return poll == nullptr ? SLUICE_FAILED : poll->request_result();
  }
  static std::uint32_t on_partition_count(void* self) noexcept {
    const PollWriter* const poll = static_cast<HostPollOptions*>(self)->poll_;
    return poll == nullptr ? 0 : poll->partition_count();
  }
  static std::uint64_t on_max_record_bytes(void* self) noexcept {
    const PollWriter* const poll = static_cast<HostPollOptions*>(self)->poll_;
    return poll == nullptr ? 0 : poll->max_record_bytes();
  }
  static std::int32_t on_takes_blocks(void* self) noexcept {
    const PollWriter* const poll = static_cast<HostPollOptions*>(self)->poll_;
    return poll != nullptr && poll->takes_blocks() ? 1 : 0;
  }
  static std::int32_t on_append_block(void* self, sluice_bytes block, std::uint32_t output, std::int32_t partition) noexcept {
    PollWriter* const poll = static_cast<HostPollOptions*>(self)->poll_;
    if (poll == nullptr) return SLUICE_APPEND_INVALID;
    return poll->append_block(block, output, partition);
  }

  sluice_host_blocks blocks_table_{sizeof(sluice_host_blocks), 0, this, &on_takes_blocks, &on_append_block};
  sluice_host_poll_options table_{.struct_size = sizeof(sluice_host_poll_options),
                                  .reserved = 0,
                                  .host_data = this,
                                  .set_topic = &on_set_topic,
                                  .request_result = &on_request_result,
                                  .partition_count = &on_partition_count};
  sluice_host_record_limit limit_table_{
      .struct_size = sizeof(sluice_host_record_limit), .reserved = 0, .host_data = this, .max_record_bytes = &on_max_record_bytes};
  PollWriter* poll_ = nullptr;
};

}  // namespace sluice::plugin
