// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>

#include <sluice/context.hpp>

#include "connectors/lib/cdc/outbox.hpp"
#include "connectors/lib/cdc/padding.hpp"
#include "connectors/lib/cdc/row_json.hpp"
#include "connectors/lib/sql/polling/connect_row.hpp"
#include "connectors/lib/sql/polling/cursor.hpp"

namespace sluice::sql {

// Reads one table or query in cursor order. Each round fixes a horizon, the highest cursor visible. It then waits for the transactions
// that could still commit a lower one, and reads pages up to the horizon. A subclass supplies the statements of its database.
class PageReader {
 public:
  // `index` is a position in PollingSettings::relations. Condition codes start with `database` and a dot.
  PageReader(const PollingSettings& settings, const Context& context, std::size_t index, std::string_view database);
  virtual ~PageReader() = default;

  // Queues the next row and advances its cursor. Returns false if no row is ready.
  [[nodiscard]] bool step(Cursors& cursors, cdc::Outbox<Cursors>& outbox);
  // While this is true, the connection takes no statement of another reader.
  [[nodiscard]] bool is_in_page() const { return next_.has_value(); }
  [[nodiscard]] bool is_between_rounds() const { return !is_in_round_; }
  // For a reader that replaces another between rounds.
  [[nodiscard]] std::uint64_t next_round_ns() const { return next_round_ns_; }
  void set_next_round_ns(std::uint64_t time) { next_round_ns_ = time; }

 protected:
  struct Row {
    cdc::Tuple cells = {};
    CursorValues cursor = {};
    std::string group = {};  // the same for rows whose cursors the server finds equal
  };

  // Reads the columns, and calls set_format.
  virtual void describe() = 0;
  // Returns the highest cursor that is after `cursor` and not in the future, or no values.
  [[nodiscard]] virtual CursorValues find_horizon(const CursorValues& cursor) = 0;
  // Starts the query for the next page of (cursor, horizon], in which an empty bound is open. Returns false if the page has to wait.
  [[nodiscard]] virtual bool open_page(const CursorValues& cursor, const CursorValues& horizon) = 0;
  // Returns false after the page's last row. The cells are valid until the next call.
  [[nodiscard]] virtual bool fetch(Row& row) = 0;

  [[nodiscard]] const std::string& table() const { return table_; }
  // The setting `query`, for a FROM clause.
  [[nodiscard]] std::string subquery() const;
  // `cursor_fields` are the positions of the cursor columns in a row.
  void set_format(std::variant<cdc::RowJson, ConnectRow> format, std::vector<std::size_t> cursor_fields);
  [[nodiscard]] const std::vector<std::size_t>& cursor_fields() const { return cursor_fields_; }

  // Shows a condition of this table, or clears it if `text` is empty.
  void report(std::string_view code, std::string text, std::string hint, std::string_view column = {}) const;
  void report_nullable_cursor(const std::string& column, bool is_nullable) const;
  // `lacks_zone` is true if the first cursor column is a time without a zone.
  void report_time_zone(bool lacks_zone) const;
  void report_future_values(bool in_stored_cursor, bool in_rows) const;
  // Call at each check for late commits. `blocker` is empty if nothing holds the page back. Returns true in that case.
  bool report_blocker(std::string_view blocker);

 private:
  struct Encoded {
    cdc::Event event;
    CursorValues cursor;
    std::string group;
  };

  [[nodiscard]] bool start_page(const CursorValues& cursor);
  [[nodiscard]] std::optional<Encoded> read_row();
  void end_round();

  const PollingSettings& settings_;
  const Context& host_;
  const std::size_t index_;
  const std::string table_;
  const std::string database_;
  std::optional<std::variant<cdc::RowJson, ConnectRow>> format_;
  cdc::PaddingTrimmer trimmer_;  // for `format_`
  bool trims_padding_ = false;
  std::vector<std::size_t> cursor_fields_;
  std::shared_ptr<const cdc::Destination> destination_;

  bool is_in_round_ = false;
  CursorValues horizon_;
  std::uint64_t next_round_ns_ = 0;
  std::optional<std::uint64_t> blocked_since_ns_;
  Row row_;
  std::optional<Encoded> next_;  // one row ahead, to tell whether the current row is the last with its cursor
};

}  // namespace sluice::sql
