// SPDX-License-Identifier: Apache-2.0
#include "snapshot/query_read.hpp"

#include <algorithm>

#include <sluice/change/postgres_oids.hpp>
#include <sluice/values/times.hpp>

#include "connectors/lib/cdc/name_pattern.hpp"

namespace sluice::postgres {
namespace {

// Any other text stays as it is, and so does a timestamp outside the years 1 to 9999.
std::string timestamp_in_utc(std::string_view text) {
  constexpr std::size_t kDateSize = 10;
  const std::optional<values::Moment> moment = values::parse_moment(text);
  if (!moment || moment->offset.value_or(0) == 0) return std::string(text);
  std::string utc;
  values::append_timestamp(moment->nanoseconds / 1000, 6, /*zoned=*/false, utc);
  if (utc.find('T') != kDateSize || utc.starts_with("0000")) return std::string(text);
  utc[kDateSize] = ' ';
  if (utc.find('.') != std::string::npos) utc.resize(utc.find_last_not_of('0') + 1);
  if (utc.ends_with('.')) utc.pop_back();
  return utc + "+00";
}

}  // namespace

void QueryRead::move_to_utc(Tuple& row, std::vector<std::string>& texts) const {
  texts.resize(row.size());
  for (std::size_t i = 0; i < row.size(); ++i) {
    const std::string_view text = row[i].text;
    if (columns[i].type != kTimestampTz && (!text.ends_with('}') || oid::element_of(columns[i].type) != kTimestampTz)) continue;
    if (text.ends_with("+00")) continue;
    texts[i].clear();
    // An array has each timestamp in quotes.
    for (std::size_t start = 0, end = 0; start < text.size(); start = end + 1) {
      end = std::min(text.find('"', start), text.size());
      texts[i].append(timestamp_in_utc(text.substr(start, end - start))).append(text.substr(end, 1));
    }
    row[i].text = texts[i];
  }
}

std::optional<QueryRead> QueryRead::of_view(Connection& connection, const std::string& entry) {
  const cdc::NamePattern pattern = cdc::NamePattern::parse(entry).value();
  const Rows found = connection.query(R"(
      SELECT c.oid, nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      WHERE relkind IN ('v', 'm', 'f') AND relname = $2::name AND (nspname = $1::name OR $1 = '' AND pg_table_is_visible(c.oid)))",
                                      {pattern.size() > 1 ? pattern.part(pattern.size() - 2) : "", pattern.part(pattern.size() - 1)});
  if (found.empty()) return std::nullopt;
  const TableName view{.oid = static_cast<Oid>(found.number(0, 0)), .schema = found.text(0, 1), .name = found.text(0, 2)};
  return QueryRead{.name = view, .sql = "SELECT * FROM " + view.sql()};
}

void QueryRead::describe(Connection& connection) {
  connection.require(PQsendPrepare(connection.get(), "", sql.c_str(), 0, nullptr) == 1);
  connection.finish();
  connection.require(PQsendDescribePrepared(connection.get(), "") == 1);
  columns = result_columns(connection.finish());
}

}  // namespace sluice::postgres
