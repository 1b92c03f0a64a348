// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/mirror_target.hpp"

#include <fmt/format.h>

#include "connectors/lib/sql/mirror/tracking.hpp"

namespace sluice::sql {

std::vector<Session::Rows> MirrorTarget::read_ahead(const std::vector<std::string>& statements,
                                                    const std::vector<UpcomingTable>& /*tables*/) {
  std::vector<Session::Rows> results;
  results.reserve(statements.size());
  for (const std::string& statement : statements) results.push_back(session_.query(statement));
  return results;
}

// Only the name of the database is known for the tables that arrive in Debezium's envelope.
std::string MirrorTarget::untracked_owner(const TargetName& target, const cdc::TableInfo& info, std::optional<std::string_view> database,
                                          bool is_new) {
  if (!debezium_writers_) debezium_writers_ = SourceRow::list_all(session_);
  const std::string label = target.label();
  for (const auto& row : *debezium_writers_) {
    const std::string& source = row[0];
    const SourceRow writer = SourceRow::decode(source, row[1]);
    if (writer.database.empty() || writer.database == database) continue;
    const bool may_share = writer.target.empty() && is_new && source == info.label();
    if (writer.target == label || (may_share && !inspect(target).identity.empty() && !is_empty(target))) {
      return fmt::format("{} from database {}", source, writer.database);
    }
  }
  return "";
}

}  // namespace sluice::sql
