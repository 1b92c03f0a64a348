// SPDX-License-Identifier: Apache-2.0
#include "early_deletes.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <set>
#include <string_view>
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

// Gives values the same text exactly if the server finds them equal without a collation. Returns false if it cannot, as for a fraction.
bool append_comparable(const bson_iter_t& value, std::string& out) {
  const bson_type_t type = bson_iter_type(&value);
  if (bson_iter_t member; bson_iter_recurse(&value, &member)) {
    out += type == BSON_TYPE_ARRAY ? '[' : '{';
    while (bson_iter_next(&member)) {
      out.append(",").append(bson_iter_key(&member)).push_back('\0');
      if (!append_comparable(member, out)) return false;
    }
    out += '}';
  } else if (type == BSON_TYPE_INT32 || type == BSON_TYPE_INT64) {
    out += std::to_string(bson_iter_as_int64(&value));
  } else if (bson_decimal128_t decimal; bson_iter_decimal128(&value, &decimal)) {
    std::array<char, BSON_DECIMAL128_STRING> buffer{};
    bson_decimal128_to_string(&decimal, buffer.data());
    const std::string_view text(buffer.data());
    out += text;
    return text != "-0" && text.find_first_not_of("-0123456789") == std::string_view::npos;
  } else {
    const Document alone;
    bson_append_iter(alone.get(), "", 0, &value);
    out.append("=").append(reinterpret_cast<const char*>(bson_get_data(alone.get())), alone.get()->len);
  }
  return type != BSON_TYPE_DOUBLE && type != BSON_TYPE_SYMBOL;
}

}  // namespace

bool may_have_collation(Client& client, const std::string& collection) {
  const Document reply = client.try_command(list_request(collection, /*with_options=*/true));
  return reply.integer("code").has_value() || reply.child("cursor.firstBatch.0.options.collation").has_value();
}

void send_deletes_early(Client& client, const std::string& collection, std::vector<Operation>& operations) {
  std::size_t commands = 1;
  for (std::size_t i = 1; i < operations.size(); ++i) commands += is_delete(operations[i]) == is_delete(operations[i - 1]) ? 0U : 1U;
  if (commands <= kCommandsInOrderMax || !std::ranges::all_of(operations, depends_only_on_id)) return;
  if (may_have_collation(client, collection)) return;
  const BulkHandle bulk = client.new_bulk(collection);
  std::set<std::string> deleted;
  std::vector<bool> remains(operations.size());
  for (std::size_t i = operations.size(); i-- > 0;) {
    std::string id;
    if (bson_iter_t value; !bson_iter_init_find(&value, operations[i].document.get(), "_id") || !append_comparable(value, id)) return;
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
