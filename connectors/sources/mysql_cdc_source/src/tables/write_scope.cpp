// SPDX-License-Identifier: Apache-2.0
#include "tables/write_scope.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kPresumedTablesMax = 256;  // the state has a size limit

}  // namespace

WriteScope::Kind WriteScope::look_up(const TableName& name) {
  Connection& sql = parts_.server.sql();
  const std::string database = sql.literal(name.database);
  const std::string table = sql.literal(name.table);
  const auto facts = sql.query(fmt::format(
      "SELECT table_type = 'BASE TABLE' AND UPPER(engine) IN ('INNODB', 'MYISAM', 'ARIA', 'MEMORY', 'ROCKSDB', 'ARCHIVE', 'CSV', "
      "'BLACKHOLE') FROM information_schema.tables WHERE table_schema = {} AND table_name = {}",
      database, table));
  if (facts.empty()) return Kind::kHidden;
  if (facts[0].at(0) != "1") return Kind::kRelay;
  // The triggers of pt-online-schema-change write only its shadow table.
  const auto triggers = sql.query(fmt::format(
      "SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = {} AND event_object_table = {}", database, table));
  if (std::ranges::any_of(triggers, [](const auto& row) { return !row.at(0).starts_with("pt_osc_"); })) return Kind::kTriggered;
  const auto grants = sql.query(fmt::format(
      "SELECT 1 FROM information_schema.user_privileges WHERE {0} UNION SELECT 1 FROM information_schema.schema_privileges WHERE {0} AND "
      "{1} LIKE table_schema UNION SELECT 1 FROM information_schema.table_privileges WHERE {0} AND table_schema = {1} AND table_name = {2}",
      "privilege_type = 'TRIGGER' AND grantee = " + sql.literal(parts_.server.account()), database, table));
  return grants.empty() ? Kind::kUnchecked : Kind::kPlain;
}

WriteScope::Kind WriteScope::kind_of(const TableName& name) {
  if (const auto found = kinds_.find(name); found != kinds_.end()) return found->second;
  if (state_.capture->presumed_plain.size() >= kPresumedTablesMax) return Kind::kRelay;
  const Kind kind = kinds_[name] = look_up(name);
  if (kind >= Kind::kUnchecked) {
    horizon_ = parts_.server.log_end();
    state_.edit().presumed_plain.insert(name);
  }
  return kind;
}

std::optional<std::vector<TableName>> WriteScope::written_by(const NamedTables& named) {
  if (!named.is_complete || named.written.empty()) return std::nullopt;
  std::vector<TableName> written;
  for (const TableName& name : named.written) {
    const Kind kind = kind_of(written.emplace_back(parts_.server.fold(name)));
    // pt-table-checksum creates its own table of results, and reads no views.
    if (named.is_checksum && kind != Kind::kRelay && kind != Kind::kTriggered) return written;
    if (kind != Kind::kPlain) return std::nullopt;
  }
  // A view can call a stored function.
  for (const TableName& name : named.read) {
    const auto known = state_.table(parts_.server.fold(name));
    if (!(known && known->shape) && kind_of(parts_.server.fold(name)) < Kind::kTriggered) return std::nullopt;
  }
  return written;
}

bool WriteScope::is_refuted_by(const Effect& effect) {
  using enum Effect::Kind;
  if (effect.kind == kAlter || effect.kind == kTruncate) return false;
  const bool drops_trigger = effect.kind == kDropTrigger && !effect.is_by_tool;
  const auto concerns = [&](const TableName& name) {
    return drops_trigger || name == effect.table || (effect.kind == kDropDatabase && name.database == effect.table.database);
  };
  std::erase_if(kinds_, [&](const auto& entry) { return concerns(entry.first) || entry.first == effect.new_name; });
  if (effect.kind == kCreateTrigger || effect.may_exist || std::ranges::none_of(state_.capture->presumed_plain, concerns)) return false;
  state_.edit().presumed_plain.clear();
  kinds_.clear();
  return true;
}

void WriteScope::advance(Location location) {
  if (state_.capture->presumed_plain.empty()) return;
  if (!horizon_) horizon_ = parts_.server.log_end();
  if (location >= *horizon_) state_.edit().presumed_plain.clear();
}

}  // namespace sluice::mysql_cdc
