// SPDX-License-Identifier: Apache-2.0
// Carries requests about lasting conditions, secret state and topic copies from a plugin's process to the daemon, and the responses back.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>

#include <sluice/abi/host.h>
#include <sluice/connector/lasting_set.hpp>

#include "runtime/plugin/host_table.hpp"
#include "runtime/plugin/isolation/message.hpp"

namespace sluice::isolation {

// The daemon's side. `in` is the event after its tag. Each returns the response, or nothing if the event cannot be read.
[[nodiscard]] std::optional<ByteVector> respond_to_lasting_request(ByteReader& in, const sluice_host& host);
[[nodiscard]] std::optional<ByteVector> respond_to_secret_request(ByteReader& in, const sluice_host& host);
[[nodiscard]] std::optional<ByteVector> respond_to_topic_copy_request(ByteReader& in, const sluice_host& host);

// The child's side. Thread-safe. A request blocks until the daemon has responded or the client is closed.
class HostRequests {
 public:
  // Returns false if the request failed.
  [[nodiscard]] bool lasting(std::int32_t operation, const LastingEntry& entry, sluice_lasting_status& status);
  [[nodiscard]] plugin::SecretResponse secret(const plugin::SecretRequest& request);
  [[nodiscard]] plugin::TopicCopyResponse topic_copy(const plugin::TopicCopyRequest& request);
  // `response` is the event after its tag.
  void take_response(Bytes response);
  // Fails the waiting request and all later ones.
  void close();

 private:
  // Returns an empty response if the client is closed.
  [[nodiscard]] ByteVector exchange(const ByteVector& event);

  std::mutex request_mutex_;  // allows one request at a time; taken before mutex_
  std::mutex mutex_;
  std::condition_variable changed_;
  std::optional<ByteVector> response_;
  bool closed_ = false;
};

}  // namespace sluice::isolation
