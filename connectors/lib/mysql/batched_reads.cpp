// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/batched_reads.hpp"

#include <utility>

#include <sluice/json_document.hpp>

namespace sluice::mysql {

std::string BatchedReads::respond(const Context& context, const ActionRequest& request, const Foresee& foresee,
                                  const compare::Respond& respond_to_one) {
  if (!compare::is_batch(request)) return respond_to_one(request);
  JsonDocument document;
  for (const JsonValue item : document.parse(request.arguments)["requests"]) {
    Upcoming table = foresee(std::string(item["schema"].text()), std::string(item["name"].text()));
    queries_[table.database].push_back(std::move(table.queries));
  }
  may_postpone_ = queries_.size() == 1;  // the statements do not name their database
  return compare::respond_to_batch(context, request, respond_to_one, [this] { send_queued(); });
}

Connection& BatchedReads::enter(const std::string& database) {
  if (ahead_ && database == database_) return sql_;
  ahead_.reset();
  if (!database.empty()) sql_.query("USE " + quote_name(database));
  database_ = database;
  if (queries_.contains(database)) ahead_.emplace(sql_, queries_.at(database));
  return sql_;
}

void BatchedReads::postpone(std::string select) {
  queued_.push_back(std::move(select));
  throw compare::Postponed();
}

void BatchedReads::send_queued() {
  may_postpone_ = false;
  queued_.insert(queued_.begin(), "SELECT 1");  // open_cursors opens the first one at once
  sql_.open_cursors(std::exchange(queued_, {}));
}

}  // namespace sluice::mysql
