// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/record_queues.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "connectors/lib/sql/mirror/record_pack.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

constexpr std::size_t kQueueRowBytes = 1U << 20U;
constexpr std::size_t kQueueBufferBytes = 8U << 20U;

}  // namespace

std::string RecordQueues::where(const std::string& queue) const {
  return fmt::format("WHERE connector = {} AND queue = {}", connector_, sql_.literal(queue));
}

void RecordQueues::push(const std::string& queue, const Record& record) {
  std::string& bytes = pushed_[queue];
  const std::size_t before = bytes.size();
  pack_record(record, bytes);
  pushed_bytes_ += bytes.size() - before;
  if (pushed_bytes_ >= kQueueBufferBytes) save();
}

void RecordQueues::save() {
  const std::size_t row_bytes = std::min(kQueueRowBytes, target_.bytes_max());
  for (const auto& [queue, bytes] : std::exchange(pushed_, {})) {
    const auto last = sql_.query(fmt::format("SELECT seq FROM {} {} ORDER BY seq DESC LIMIT 1", kHeldTable, where(queue)));
    std::uint64_t seq = last.empty() ? 0 : std::stoull(last[0][0]);
    for (std::size_t at = 0; at < bytes.size(); at += row_bytes) {
      sql_.query(fmt::format("INSERT INTO {} (connector, queue, seq, records) VALUES ({}, {}, {}, {})", kHeldTable, connector_,
                             sql_.literal(queue), ++seq, target_.bytes_literal(std::string_view(bytes).substr(at, row_bytes))));
    }
  }
  pushed_bytes_ = 0;
}

bool RecordQueues::take(const std::string& queue, std::size_t bytes_max, const std::function<bool(const Record&)>& receive) {
  std::string seq = "0";
  std::string buffer;
  std::size_t taken = 0;
  bool emptied = false;
  UnpackedRecord unpacked;
  while (!emptied && (taken < bytes_max || !buffer.empty())) {
    const auto rows = sql_.query(fmt::format("SELECT seq, {} FROM {} {} AND seq > {} ORDER BY seq LIMIT 4", target_.hex_of("records"),
                                             kHeldTable, where(queue), seq));
    emptied = rows.empty();
    for (const auto& row : rows) {
      seq = row[0];
      buffer += bytes_of_hex(row[1]);
      taken += row[1].size() / 2;
      std::string_view rest = buffer;
      for (std::size_t unread = rest.size(); unpacked.read(rest); unread = rest.size()) {
        if (receive(unpacked.record())) continue;
        remove_front(queue, taken - unread);
        return false;
      }
      buffer.erase(0, buffer.size() - rest.size());
      if (taken >= bytes_max && buffer.empty()) break;
    }
  }
  if (!buffer.empty()) {
    throw FatalError("mirror.state", fmt::format("queue {} in {} ends inside a record", queue, kHeldTable),
                     {.hint = "Delete the rows of that queue, restart the connector and request a snapshot of its tables."});
  }
  if (taken > 0) sql_.query(fmt::format("DELETE FROM {} {} AND seq <= {}", kHeldTable, where(queue), seq));
  return emptied;
}

void RecordQueues::remove_front(const std::string& queue, std::size_t bytes) {
  for (const auto& row : sql_.query(fmt::format("SELECT seq, octet_length(records) FROM {} {} ORDER BY seq", kHeldTable, where(queue)))) {
    if (const std::size_t length = std::stoull(row[1]); length <= bytes) {
      bytes -= length;
      continue;
    }
    sql_.query(fmt::format("DELETE FROM {} {} AND seq < {}", kHeldTable, where(queue), row[0]));
    sql_.query(
        fmt::format("UPDATE {} SET records = substring(records FROM {}) {} AND seq = {}", kHeldTable, bytes + 1, where(queue), row[0]));
    return;
  }
}

void RecordQueues::discard(const std::string& queue) {
  pushed_.erase(queue);
  sql_.query(fmt::format("DELETE FROM {} {}", kHeldTable, where(queue)));
}

}  // namespace sluice::sql
