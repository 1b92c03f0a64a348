// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/partition/errc.hpp"

namespace sluice::partition {

inline constexpr std::size_t kClientsMax = 1024;         // of one partition
inline constexpr std::size_t kOutcomesPerClientMax = 8;  // newest ones

// Whose request it is, and which one: numbers are dense per client and partition, from 1, over batches and ops alike. What comes again
// under the same identity is carried out once, however often it is sent, also after a restart, and answered each time with what came of it.
struct RequestId {
  ClientId client{};  // random, of one sender for all its life; not 0
  RequestNumber number{};
};

// What came of a request that is in the log.
struct RequestOutcome {
  RequestNumber request{};
  U128 body_checksum{};
  Op op{};
  Offset base_offset{};
  Offset next_offset{};
  Epoch epoch{};                  // of the tenure that an op has begun; 0: it began none
  std::optional<Errc> refused{};  // why it changed nothing
  friend bool operator==(const RequestOutcome&, const RequestOutcome&) = default;
};

// The code of an error with which an op was refused.
[[nodiscard]] Errc refusal_of(const Error& error);

// The producers of one partition and their last requests: what makes a repeated request harmless. judge() is asked before a request
// enters the log, record() is told of every one that is in it, so equal logs give equal tables. docs/internals/partition-format.md,
// "Client table".
class ClientTable {
 public:
  struct Client {
    RequestNumber last{};  // newest request
    Op newest_op{};        // of its entry; the client with the lowest one is forgotten first
    std::vector<RequestOutcome> outcomes{};
    friend bool operator==(const Client&, const Client&) = default;
  };

  // Nothing: the request is the next one. An outcome: it was carried out, and this is what came of it. Errors: partition.out_of_sequence,
  // partition.request_reuse, partition.duplicate_no_result, partition.producer_unknown; and why it was refused, if it was.
  [[nodiscard]] Result<std::optional<RequestOutcome>> judge(ClientId client, RequestNumber request, U128 body_checksum) const;

  // A request in the log. Its op is above that of every earlier call.
  void record(ClientId client, const RequestOutcome& outcome);

  [[nodiscard]] const Client* find(ClientId client) const;
  // Null: it is not remembered.
  [[nodiscard]] const RequestOutcome* outcome(RequestId request) const;
  [[nodiscard]] std::size_t size() const { return clients_.size(); }

  // Whether an outcome says more than where its entry went.
  [[nodiscard]] bool has_results() const;
  // The last section of a checkpoint. `results`: with what has_results() asks for, or without any.
  void encode(ByteWriter& writer, bool results) const;
  // Of a partition that stands at `last_op` and `next_offset`.
  [[nodiscard]] static Result<ClientTable> decode(ByteReader& reader, bool results, Op last_op, Offset next_offset);

  friend bool operator==(const ClientTable&, const ClientTable&) = default;

 private:
  void forget_oldest();

  std::map<ClientId, Client> clients_;
};

}  // namespace sluice::partition
