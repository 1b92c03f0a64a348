// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/table_info.hpp>
#include "capture_parts.hpp"
#include "connectors/lib/cdc/envelope.hpp"
#include "tables/layout.hpp"

namespace sluice::mysql_cdc {

// When and where an event happened.
struct Stamp {
  std::int64_t commit = 0;
  std::int64_t index = 0;
  std::int64_t time_us = 0;  // of the commit
  bool atomic = false;       // a commit marker follows
  std::string gtid = {};     // empty between transactions, and then the rest is unset
  // The rows event.
  std::string file = {};
  std::uint32_t offset = 0;
  std::uint32_t row = 0;
  std::uint32_t server_id = 0;
  std::uint64_t thread = 0;  // 0 if unknown
};

// Turns changes, snapshot rows and markers into records in the outbox. An event that cannot be written sets its table's `trouble`.
class EventWriter {
 public:
  explicit EventWriter(const CaptureParts& parts) : parts_(parts), state_(parts.progress.state) {}

  void limit_records(std::uint64_t bytes_max) { record_bytes_max_ = bytes_max; }
  // Empty for the connector's own topic.
  [[nodiscard]] std::string topic(const TableName& name) const;

  // `before` is null for an insert, and `after` for a delete. A key change also uses the index before the stamp's.
  void change(Layout& table, const cdc::Tuple* before, const cdc::Tuple* after, const Stamp& stamp);
  void truncate(Layout& table, const Stamp& stamp, bool begins_snapshot = false);
  void marker(Layout& table, cdc::Marker::Kind kind, const Stamp& stamp);
  // Ends the transaction, if it had an event with an atomic stamp.
  void commit(const Stamp& stamp);
  void resume_transaction() { transaction_open_ = parts_.settings.whole_transactions; }

  // These three are for use between transactions. The stamp follows every event so far, also those of earlier connections.
  [[nodiscard]] Stamp next_stamp();
  void row(Layout& table, const cdc::Tuple& row);
  void absent_row(Layout& table, const cdc::Tuple& key);

  // Records that consumers lack changes of the table. Keeps an earlier problem.
  void report(const TableName& table, std::string code, std::string_view cause, std::string_view cure);

 private:
  [[nodiscard]] const EventFormat& format(Layout& table, bool atomic);
  [[nodiscard]] cdc::TableInfo table_info(const Layout& table, const TableState& known, bool atomic) const;
  [[nodiscard]] cdc::Event event(Layout& table, char op, const Stamp& stamp, const cdc::RowImages& rows);
  void push(const Layout& table, cdc::Event event);
  void push_delete(const Layout& table, cdc::Event event);
  void enqueue(cdc::Event&& event) { parts_.progress.outbox.push(std::move(event), parts_.progress.resume); }

  const CaptureParts parts_;
  State& state_;
  const std::shared_ptr<const cdc::Destination> commits_ = std::make_shared<cdc::Destination>(cdc::Destination{.route = {.partition = 0}});
  std::uint64_t record_bytes_max_ = 0;
  Stamp last_stamp_;
  bool transaction_open_ = false;
};

}  // namespace sluice::mysql_cdc
