// SPDX-License-Identifier: Apache-2.0
#include "request_builder.hpp"

#include <algorithm>
#include <utility>

#include "from_json.hpp"

namespace sluice::otlp {
namespace {

// Returns null for an item.
const Field* children_field(const Message& type, JsonValue event) {
  bool has_choice = false;
  for (const Field& field : type.fields) {
    if (!field.is(kChildren)) continue;
    if (!field.is(kOneOf) || field.name == event[kTypeMember].text()) return &field;
    has_choice = true;
  }
  if (has_choice) throw_invalid("the field type must be gauge, sum, histogram, exponential_histogram or summary");
  return nullptr;
}

}  // namespace

const Signal* signal_of(JsonValue event) {
  const auto found = std::ranges::find(kSignals, event[kSignalMember].text(), &Signal::name);
  return found == kSignals.end() ? nullptr : &*found;
}

RequestBuilder::RequestBuilder(const Signal& signal) : signal_(signal), known_members_{kSignalMember, kTimeMember, kServiceMember} {
  learn_members(signal.request);
}

void RequestBuilder::learn_members(const Message& type) {
  known_members_.insert(type.unknown_name);
  for (const Field& field : type.fields) {
    if (field.is(kInline | kChildren)) {
      learn_members(*field.message);
    } else {
      known_members_.insert(field.event_name());
    }
    if (field.is(kChildren) && field.is(kOneOf)) known_members_.insert(kTypeMember);
    if (field.message == &kAnyValue) known_members_.insert(kMessageMember);
    if (field.name == "end_time_unix_nano") known_members_.insert(kDurationMember);
  }
}

void RequestBuilder::add_event(JsonValue event) {
  const Message* type = &signal_.request;
  if (request_head_.empty()) encode_event_members(*type, event, request_head_);
  std::vector<Level> path;
  while (const Field* const field = children_field(*type, event)) {
    type = field->message;
    encode_event_members(*type, event, path.emplace_back(Level{.number = field->number, .is_repeated = field->is(kRepeated)}).head);
  }
  const std::uint32_t attributes = std::ranges::find(type->fields, "attributes", &Field::name)->number;
  for (const JsonValue member : event) {
    if (!known_members_.contains(member.key()) && !event["attributes"][member.key()].exists())
      encode_attribute(attributes, member, path.back().head);
  }
  add_item(std::move(path));
}

void RequestBuilder::add_log_record(std::string_view service, std::string_view record) {
  std::string head;
  const std::size_t resource = begin_field(1, head);
  const std::size_t attribute = begin_field(1, head);
  write_field(1, "service.name", head);
  const std::size_t value = begin_field(2, head);
  write_field(kStringValue, service, head);
  for (const std::size_t start : {value, attribute, resource}) end_field(start, head);
  add_item({{.number = 1, .head = std::move(head)}, {.number = 2}, {.number = 2, .head = std::string(record)}});
}

void RequestBuilder::add_item(std::vector<Level> path) {
  const auto is_same = [&](std::size_t i) { return open_[i].number == path[i].number && open_[i].head == path[i].head; };
  std::size_t shared = 0;
  while (shared < open_.size() && shared + 1 < path.size() && is_same(shared)) ++shared;
  // A metric has one type and temporality, so another one needs a new metric.
  if (!path[shared].is_repeated) --shared;
  close_levels(shared);
  for (Level& level : std::span(path).subspan(shared)) {
    level.start = begin_field(level.number, request_);
    request_ += level.head;
    open_.push_back(std::move(level));
  }
}

void RequestBuilder::close_levels(std::size_t kept) {
  for (; open_.size() > kept; open_.pop_back()) end_field(open_.back().start, request_);
}

std::string RequestBuilder::finish() {
  close_levels(0);
  return std::move(request_.append(request_head_));
}

}  // namespace sluice::otlp
