// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/source_snapshot.hpp"

#include <algorithm>
#include <cctype>
#include <map>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/bytes.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"

namespace sluice::app {
namespace {

// MySQL can store the database's name in another case than the URL has.
std::string folded_sql_name(std::string name) {
  std::erase_if(name, [](char c) { return c == '"' || c == '`'; });
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return name;
}

// The most rows that the destination can have got for each table of an unfinished read, by folded name. `state` is a cdc::OneTimeState.
// The interrupted table is left out, because the log can be ahead of the state, and a sink can hold its rows twice until its end.
std::map<std::string, std::uint64_t> rows_sent_by_table(const boost::json::value& state) {
  std::map<std::string, std::uint64_t> sent;
  if (value_field(state, "finished") == true) return sent;
  for (const boost::json::value& table : array_field(state, "tables")) {
    const boost::json::value& id = value_field(table, "id");
    const bool is_done = !value_field(table, "rows").is_null();
    if (!id.is_string() || (!is_done && (id == value_field(state, "current") || value_field(table, "earlier").is_null()))) continue;
    std::uint64_t& rows = sent[folded_sql_name(std::string(id.get_string()))];
    rows = std::max({rows, number_or_zero(table, "rows"), number_or_zero(table, "earlier")});
  }
  return sent;
}

}  // namespace

SnapshotReport report_snapshot(const CopyJob& job, const CopyAttempt& attempt, const CopyOutcome& outcome) {
  if (job.options.follow || outcome.failure) return {};
  if (job.reader.sends_rows() && !job.destination.is_database())
    return {.text = "The source is read without a snapshot, so a row that changed during the copy may appear twice.\n"};
  if (!job.source.is_database()) return {};
  // The source's state shows only whether an earlier release had changed snapshots in the last table.
  const bool is_unknown = !attempt.starts_over && !outcome.has_started_over && outcome.tables.size() > 1;
  SnapshotReport report{.json = {{"started_over", outcome.has_started_over}, {"one_snapshot", job.source.is_sql() && !is_unknown}}};
  if (!job.source.is_sql()) {
    report.text = "MongoDB is read without a snapshot, so writes during the copy may be partly missing. --follow includes them.\n";
  } else if (is_unknown) {
    report.warning =
        "an earlier release has read these rows. If its read was interrupted, the tables show different moments; "
        "--fresh --replace copies them from one snapshot";
  }
  return report;
}

Result<void> check_no_added_rows(const CopyJob& job, CopyEndpoints& endpoints, const store::Store& store) {
  SLUICE_TRY(const auto states, pipeline::newest_source_states(store, endpoints.source()));
  if (states.newest.empty()) return {};
  const ByteVector& bytes = states.newest.begin()->second.bytes;
  boost::system::error_code invalid;
  const std::map<std::string, std::uint64_t> sent = rows_sent_by_table(boost::json::parse(as_text(bytes), invalid));
  if (sent.empty()) return {};
  SLUICE_TRY(const std::vector<CopiedTable> tables, endpoints.destination_tables(/*exact=*/true));
  for (const CopiedTable& table : tables) {
    // MySQL's own database is not part of a table's name.
    auto found = sent.find(folded_sql_name(table.source));
    if (found == sent.end()) found = sent.find(folded_sql_name(job.source.database + "." + table.source));
    if (found == sent.end() || !table.uncounted.empty() || table.rows <= found->second) continue;
    return fail(
        Error(CopyErrc::kNotEmpty, fmt::format("table {} has {}, but the interrupted copy has sent only {}; nothing was copied", table.name,
                                               counted_noun(table.rows, "row"), found->second))
            .with("hint", "The copy may have to start over. Move the other rows out of the table, or pass --replace to delete them."));
  }
  return {};
}

}  // namespace sluice::app
