// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/polling/page_reader.hpp"

#include <fmt/format.h>

#include <sluice/change/headers.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {

PageReader::PageReader(const PollingSettings& settings, const Context& context, std::size_t index, std::string_view database)
    : settings_(settings), host_(context), index_(index), table_(settings.relations()[index]), database_(database) {}

std::string PageReader::subquery() const {
  // The line break ends a trailing comment.
  return fmt::format("({}\n)", settings_.query.substr(0, settings_.query.find_last_not_of("; \t\r\n") + 1));
}

void PageReader::set_format(std::variant<cdc::RowJson, ConnectRow> format, std::vector<std::size_t> cursor_fields) {
  cdc::Destination destination{.topic = settings_.topic_of(table_)};
  if (destination.topic.empty()) destination.route.output = static_cast<std::uint32_t>(index_);
  if (const auto* const json = std::get_if<cdc::RowJson>(&format))
    destination.headers = {{cdc::kColumnsHeader, json->header(settings_.full_schema)}};
  destination_ = std::make_shared<cdc::Destination>(std::move(destination));
  if (const auto* const json = std::get_if<cdc::RowJson>(&format)) trimmer_ = cdc::PaddingTrimmer(json->columns());
  format_ = std::move(format);
  cursor_fields_ = std::move(cursor_fields);
}

void PageReader::report(std::string_view code, std::string text, std::string hint, std::string_view column) const {
  std::string subject = settings_.tables.empty() ? "" : table_;
  if (!column.empty()) append_item(subject, column, ".");
  const std::string full_code = fmt::format("{}.{}", database_, code);
  if (text.empty()) return host_.clear_condition(full_code, subject);
  host_.set_condition({.code = full_code, .subject = subject, .text = std::move(text), .hint = std::move(hint)});
}

void PageReader::report_nullable_cursor(const std::string& column, bool is_nullable) const {
  report("nullable_cursor", is_nullable ? fmt::format("cursor column {} allows NULL, and such rows are never read", quote(column)) : "",
         "Make the column NOT NULL.", column);
}

// Rows that a writer dates behind the cursor are never seen, so no query could find the mistake.
void PageReader::report_time_zone(bool lacks_zone) const {
  std::string text;
  if (lacks_zone && settings_.cursor_time_zone.empty()) {
    text = fmt::format("cursor column {} has no time zone, so rows can be skipped if a writer's zone is behind the database's",
                       quote(settings_.cursor_columns.front()));
  }
  report("cursor_time_zone", text,
         "Set `cursor_time_zone` to the writers' zone, such as \"UTC\", or to the one furthest behind if they differ.");
}

void PageReader::report_future_values(bool in_stored_cursor, bool in_rows) const {
  const std::string column = quote(settings_.cursor_columns.front());
  if (in_stored_cursor) {
    return report(
        "future_cursor", fmt::format("the stored value of cursor column {} is in the future, so new rows are skipped", column),
        "Check `cursor_time_zone`. Otherwise correct the row with that value, and give the connector a new `key` to read all rows again.");
  }
  report("future_cursor",
         in_rows ? fmt::format("cursor column {} has values in the future; those rows are not read until their time", column) : "",
         "Correct those values. If the column has no time zone, check `cursor_time_zone`.");
}

bool PageReader::report_blocker(std::string_view blocker) {
  constexpr std::uint64_t kWarningNs = 10'000'000'000;
  if (blocker.empty()) {
    blocked_since_ns_.reset();
    report("open_transaction", "", "");
    return true;
  }
  if (!blocked_since_ns_) blocked_since_ns_ = host_.monotonic_ns();
  if (host_.monotonic_ns() - *blocked_since_ns_ >= kWarningNs) {
    report("open_transaction", fmt::format("new rows are held back until {} ends", blocker),
           "End that transaction, or set `wait_for_transactions = false` and risk skipping its rows.");
  }
  return false;
}

std::optional<PageReader::Encoded> PageReader::read_row() {
  if (!fetch(row_)) return std::nullopt;
  Encoded row{.event = {.destination = destination_}, .cursor = row_.cursor, .group = row_.group};
  if (const auto* const json = std::get_if<cdc::RowJson>(&*format_)) {
    if (trims_padding_) trimmer_.trim(row_.cells);
    row.event.key = json->key(row_.cells);
    json->append_row(row_.cells, row.event.payload.emplace());
  } else {
    row.event.payload = std::get<ConnectRow>(*format_).encode(row_.cells);
    row.event.timestamp_us = host_.wall_us();
  }
  return row;
}

void PageReader::end_round() {
  is_in_round_ = false;
  next_round_ns_ = host_.monotonic_ns() + static_cast<std::uint64_t>(std::chrono::nanoseconds(settings_.poll_interval).count());
}

bool PageReader::start_page(const CursorValues& cursor) {
  if (!is_in_round_) {
    if (host_.monotonic_ns() < next_round_ns_) return false;
    if (!settings_.read_all) horizon_ = find_horizon(cursor);
    is_in_round_ = settings_.read_all || !horizon_.empty();
    if (is_in_round_) describe();  // picks up added columns
  } else if (settings_.read_all) {
    is_in_round_ = false;  // the round has only one page
  }
  if (is_in_round_) {
    if (!open_page(cursor, horizon_)) return false;
    next_ = read_row();
    if (next_) return true;
  }
  end_round();
  return false;
}

bool PageReader::step(Cursors& cursors, cdc::Outbox<Cursors>& outbox) {
  trims_padding_ = cursors.trims_padding();
  if (!next_ && !start_page(cursors.of(index_))) return false;
  std::optional<Encoded> row = std::exchange(next_, read_row());
  if (!next_ || next_->group != row->group) cursors.advance(index_, std::move(row->cursor));
  outbox.push(std::move(row->event), cursors);
  return true;
}

}  // namespace sluice::sql
