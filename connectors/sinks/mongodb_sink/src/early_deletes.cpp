// SPDX-License-Identifier: Apache-2.0
#include "early_deletes.hpp"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <set>
#include <utility>

namespace sluice::mongodb_sink {
namespace {

constexpr std::size_t kCommandsInOrderMax = 8;

bool is_delete(const Operation& operation) {
  return operation.action == Action::kDelete;
}

bool depends_only_on_id(const Operation& operation) {
  const Action action = operation.action;
  return action == Action::kInsert || action == Action::kReplace || action == Action::kMerge || action == Action::kDelete;
}

// Like the server, it ignores the width of an integer. Empty if the id has no JSON form.
std::string comparable_id(const Operation& operation) {
  const std::unique_ptr<char, void (*)(void*)> json(bson_as_relaxed_extended_json(same_id(operation.document).get(), nullptr), bson_free);
  return json ? json.get() : "";
}

}  // namespace

void send_deletes_early(Client& client, const std::string& collection, std::vector<Operation>& operations) {
  std::size_t commands = 1;
  for (std::size_t i = 1; i < operations.size(); ++i) commands += is_delete(operations[i]) == is_delete(operations[i - 1]) ? 0U : 1U;
  if (commands <= kCommandsInOrderMax || !std::ranges::all_of(operations, depends_only_on_id)) return;
  const BulkHandle bulk = client.new_bulk(collection);
  std::set<std::string> deleted;
  std::vector<bool> remains(operations.size());
  for (std::size_t i = operations.size(); i-- > 0;) {
    const std::string id = comparable_id(operations[i]);
    if (id.empty()) return;
    if (is_delete(operations[i]) && deleted.insert(id).second) append_operation(bulk, Action::kDelete, operations[i].document);
    remains[i] = !deleted.contains(id);
  }
  if (client.execute(bulk)) return;  // the original order shows which record to blame
  std::vector<Operation> rest;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    if (remains[i]) rest.push_back(std::move(operations[i]));
  }
  operations = std::move(rest);
}

}  // namespace sluice::mongodb_sink
