// SPDX-License-Identifier: Apache-2.0
#include "request_splitter.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include <sluice/time/rfc3339.hpp>

#include "to_json.hpp"

namespace sluice::otlp {
namespace {

// The time fields of an item's type, or null for those that it lacks.
struct TimeFields {
  const Message* type = nullptr;
  std::array<const Field*, 3> starts{};  // by preference
  const Field* end = nullptr;
};

TimeFields time_fields_of(const Message& type) {
  const auto find = [&](std::string_view name) {
    const auto field = std::ranges::find(type.fields, name, &Field::name);
    return field == type.fields.end() ? nullptr : &*field;
  };
  return {&type, {find("time_unix_nano"), find("observed_time_unix_nano"), find("start_time_unix_nano")}, find("end_time_unix_nano")};
}

std::string object_of(std::string_view name, std::string_view text) {
  std::string object;
  JsonWriter json(object, JsonWriter::Text::kUnchecked);
  write_text(text, json.begin_object().key(name));
  json.end_object();
  return object;
}

class RequestSplitter {
 public:
  RequestSplitter(const Signal& signal, std::int64_t now_us, const EventHandler& handle)
      : now_us_(now_us), handle_(handle), signal_(object_of(kSignalMember, signal.name)) {}

  // The members of an enclosing message, as a JSON object.
  struct Group {
    std::string members;
    const Group* outer;
  };

  void visit(const MessageView& message, const Group* outer) {
    const std::span<const Field> fields = message.type().fields;
    if (std::ranges::none_of(fields, [](const Field& field) { return field.is(kChildren); })) return emit(message, outer);
    Group group{{}, outer};
    JsonWriter json(group.members, JsonWriter::Text::kUnchecked);
    json.begin_object();
    for (const Field& field : fields) {
      if (field.is(kOneOf) && message.has(field)) json.key(kTypeMember).string(field.name);
      if (field.name == "resource") find_service(message, field);
    }
    write_event_members(message, json);
    json.end_object();
    for (const Field& field : fields) {
      if (field.is(kChildren)) message.each(field, [&](const WireField& child) { visit({*field.message, child.bytes}, &group); });
    }
  }

 private:
  void find_service(const MessageView& owner, const Field& field) {
    std::string service;
    std::string buffer;
    const MessageView resource(*field.message, owner.single(field, buffer).bytes);
    resource.each(resource.type().fields.front(), [&](const WireField& encoded) {
      const MessageView pair(kKeyValue, encoded.bytes);
      std::string merged;
      if (pair.single(kKeyValue.fields[0], merged).bytes != "service.name") return;
      const MessageView value(kAnyValue, pair.single(kKeyValue.fields[1], merged).bytes);
      service = value.single(kAnyValue.fields.front(), merged).bytes;
    });
    service_ = service.empty() ? "{}" : object_of(kServiceMember, service);
  }

  // Returns 0 if the item has no such time.
  static std::uint64_t time_ns(const MessageView& item, const Field* field) {
    std::string unused;
    return field == nullptr ? 0 : item.single(*field, unused).bits;
  }

  // Within a second, only the six decimals change.
  std::string_view time_object(std::int64_t at_us) {
    const std::int64_t second = at_us / 1'000'000;
    if (std::exchange(time_second_, second) != second || second <= 0) return time_ = object_of(kTimeMember, us_to_rfc3339(at_us));
    std::size_t end = time_.size() - std::string_view("Z\"}").size();
    for (int i = 0; i < 6; ++i, at_us /= 10) time_[--end] = static_cast<char>('0' + (at_us % 10));
    return time_;
  }

  void emit(const MessageView& item, const Group* group) {
    if (times_.type != &item.type()) times_ = time_fields_of(item.type());
    std::uint64_t at_ns = 0;
    for (const Field* start : times_.starts) {
      if (at_ns == 0) at_ns = time_ns(item, start);
    }
    const std::int64_t at_us = at_ns == 0 ? now_us_ : static_cast<std::int64_t>(at_ns / 1000);
    event_.clear();
    JsonWriter json(event_, JsonWriter::Text::kUnchecked);
    json.begin_object().raw_members(time_object(at_us)).raw_members(service_);
    if (const std::uint64_t end_ns = time_ns(item, times_.end); end_ns != 0 && at_ns != 0)
      json.key(kDurationMember).number(static_cast<std::int64_t>(end_ns - at_ns));
    write_event_members(item, json);
    for (; group != nullptr; group = group->outer) json.raw_members(group->members);
    json.raw_members(signal_).end_object();
    handle_(event_, at_us);
  }

  const std::int64_t now_us_;
  const EventHandler& handle_;
  TimeFields times_;
  // JSON objects with the members that many events share.
  const std::string signal_;
  std::string service_ = "{}";
  std::string time_;
  std::int64_t time_second_ = 0;  // of `time_`
  std::string event_;
};

}  // namespace

void split_request(const Signal& signal, std::string_view request, std::int64_t now_us, const EventHandler& handle) {
  RequestSplitter(signal, now_us, handle).visit({signal.request, request}, nullptr);
}

}  // namespace sluice::otlp
