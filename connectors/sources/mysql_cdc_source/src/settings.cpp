// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>
#include "binlog/bytes.hpp"
#include "binlog/gtid.hpp"
#include "connectors/lib/cdc/name_pattern.hpp"
#include "connectors/lib/debezium/name_filter.hpp"

namespace sluice::mysql_cdc {
namespace {

// The part of `topic_prefix` that the topics of Debezium's envelope have.
std::string topic_start(const Settings& settings) {
  const std::string& stream = settings.debezium.stream;
  if (!settings.debezium.prefix_topics || stream == settings.topic_prefix) return "";
  return settings.topic_prefix.substr(stream.empty() ? 0 : stream.size() + 1);
}

}  // namespace

void Settings::bind(Binding<Settings>& b) {
  using Names = std::vector<std::string>;
  bind_login(b, "Database of the tables that are named without one.");
  b.optional<Names>("tables", &Settings::tables, {"*"}, "Tables to capture, such as `orders`, `crm.people` or `crm.*`.");
  b.optional<Names>("exclude_tables", &Settings::exclude_tables, {}, "Tables or patterns that are not captured.");
  b.optional<Names>("exclude_columns", &Settings::exclude_columns, {},
                    "Columns that are left out of every event, such as `users.password` or `*.*.secret_*`.");
  b.optional("cascades", &Settings::cascades, CascadePolicy::kHold,
             "When a foreign key may have changed a table without log events: report it as held, read it again, or do nothing.");
  b.optional("accept_unlogged_risk", &Settings::accept_unlogged_risk, false,
             "Has no effect. A scheduled `mirror verify` finds writes that bypass the log.");
  b.optional("start_position", &Settings::start_position, "",
             "GTID set, or `FILE:OFFSET`, after which the first start reads. Defaults to the server's current position.");
  b.optional("generation", &Settings::generation, 1, {1, 1'000'000},
             "Changing it discards the stored position and reads every table again.");
  b.optional("global_read_lock", &Settings::global_read_lock, false,
             "Lock the whole server briefly to read a busy table without a key, if the user has RELOAD but not LOCK TABLES. Another "
             "session's long query can then leave its own tables blocked until it ends.");
  bind_capture(b);
  bind_query(b);
  bind_transport(b);
}

void Settings::validate() const {
  validate_connection();
  validate_capture();
  validate_query(*this);
  static_cast<void>(debezium::NameFilter(debezium));
  if (tables.empty()) throw ConfigError("/tables", "`tables` is empty", "Remove it to capture every table of the database.");
  const auto check_names = [](const char* pointer, const std::vector<std::string>& names, std::size_t parts) {
    for (const std::string& name : names) {
      const auto pattern = cdc::NamePattern::parse(name, cdc::NamePattern::Syntax::kMysql);
      if (pattern && (pattern->size() == parts || pattern->size() == parts + 1)) continue;
      throw ConfigError(pointer, fmt::format("`{}` is not a valid name or pattern", name),
                        parts == 1 ? "Write table or database.table." : "Write table.column or database.table.column.");
    }
  };
  check_names("/tables", tables, 1);
  check_names("/exclude_tables", exclude_tables, 1);
  check_names("/exclude_columns", exclude_columns, 2);
  if (!GtidSet::parse(start_position) && !parse_file_position(start_position)) {
    throw ConfigError("/start_position", "`start_position` is not a GTID set or a file position",
                      "Write UUID:1-57 for MySQL, 0-1-57 for MariaDB, or binlog.000003:157.");
  }
}

std::optional<std::pair<std::string, std::uint32_t>> parse_file_position(std::string_view text) {
  constexpr std::uint32_t kMagicBytes = 4;
  const std::string_view file = take_until(text, ':');
  const auto offset = parse_number<std::uint32_t>(text);
  const std::size_t dot = file.rfind('.');
  if (!offset || *offset < kMagicBytes || dot == std::string_view::npos || !parse_number(file.substr(dot + 1))) return std::nullopt;
  return std::pair(std::string(file), *offset);
}

std::uint64_t Settings::routing() const {
  if (is_debezium()) return cdc::Fingerprint().add("debezium").add(topic_start(*this)).value();
  return cdc::Fingerprint().add(database).add(topic_prefix).add(whole_transactions ? 1 : 0).value();
}

}  // namespace sluice::mysql_cdc
