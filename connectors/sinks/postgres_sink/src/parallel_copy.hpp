// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "sink_config.hpp"

namespace sluice::postgres {

// Spreads the COPY of a large table over the session's connection and up to `jobs` - 1 others. The others commit before the session does,
// so a failure can repeat their rows. DeferredKeys removes those repeats. See ADR 104.
//
// A table counts as large above 8 MiB. Fewer connections are used if the server refuses one, and at most one for every two cores if the
// server is on the same machine.
class ParallelCopy {
 public:
  ParallelCopy(Connection& sql, const SinkConfig& config, const Context& context) : sql_(sql), config_(config), context_(context) {}

  // Allows a COPY that begins now to be spread, until `forbid`. The table's key is deferred, and the transaction has not altered it.
  void allow(std::string table) { table_ = std::move(table); }
  void forbid() { table_.clear(); }
  // A small table is not worth more connections.
  [[nodiscard]] bool is_large(const std::string& table) const;
  // Counts a block of the table. Returns whether it has made the table large.
  [[nodiscard]] bool count(const std::string& table, std::size_t block_bytes);

  // Queues what `begin` needs to know, for a COPY of that many columns. The transaction must have locked the table.
  void expect(std::size_t columns);
  // These three carry out any COPY. Each chunk consists of whole rows. Every connection gets the header and the trailer.
  void begin(const std::string& statement, std::string_view header);
  void send(std::string_view chunk);
  void finish(std::string_view trailer);

  // Closes the other connections. If a COPY is open, the session's transaction must be rolled back.
  void close();
  [[nodiscard]] bool is_spread() const { return is_spread_; }

 private:
  [[nodiscard]] bool may_connect() const { return context_.monotonic_ns() >= connect_at_ns_; }
  // Opens the connections that are missing.
  void connect();

  Connection& sql_;
  const SinkConfig& config_;
  const Context& context_;
  std::string table_;                         // quoted
  std::map<std::string, std::size_t> bytes_;  // by table
  std::shared_ptr<bool> is_suitable_;         // the result of `expect`
  std::list<Connection> others_;
  std::uint64_t connect_at_ns_ = 0;
  bool is_spread_ = false;
  std::size_t chunks_ = 0;
};

}  // namespace sluice::postgres
