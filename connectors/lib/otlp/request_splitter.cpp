// SPDX-License-Identifier: Apache-2.0
#include "request_splitter.hpp"

#include <algorithm>
#include <string>

#include <sluice/time/rfc3339.hpp>

#include "to_json.hpp"

namespace sluice::otlp {
namespace {

class RequestSplitter {
 public:
  RequestSplitter(const Signal& signal, std::int64_t now_us, const EventHandler& handle)
      : signal_(signal), now_us_(now_us), handle_(handle) {}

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
    service_.clear();
    std::string buffer;
    const MessageView resource(*field.message, owner.single(field, buffer).bytes);
    resource.each(resource.type().fields.front(), [&](const WireField& encoded) {
      const MessageView pair(kKeyValue, encoded.bytes);
      std::string merged;
      if (pair.single(kKeyValue.fields[0], merged).bytes != "service.name") return;
      const MessageView value(kAnyValue, pair.single(kKeyValue.fields[1], merged).bytes);
      service_ = value.single(kAnyValue.fields.front(), merged).bytes;
    });
  }

  // Returns 0 if the item has no such time.
  static std::uint64_t time_ns(const MessageView& item, std::string_view name) {
    std::string unused;
    for (const Field& field : item.type().fields) {
      if (field.kind == Kind::kFixed64 && field.name == name) return item.single(field, unused).bits;
    }
    return 0;
  }

  void emit(const MessageView& item, const Group* group) {
    std::uint64_t at_ns = time_ns(item, "time_unix_nano");
    if (at_ns == 0) at_ns = time_ns(item, "observed_time_unix_nano");
    if (at_ns == 0) at_ns = time_ns(item, "start_time_unix_nano");
    const std::int64_t at_us = at_ns == 0 ? now_us_ : static_cast<std::int64_t>(at_ns / 1000);
    event_.clear();
    JsonWriter json(event_, JsonWriter::Text::kUnchecked);
    json.begin_object().key(kTimeMember).string(us_to_rfc3339(at_us));
    if (!service_.empty()) write_text(service_, json.key(kServiceMember));
    if (const std::uint64_t end_ns = time_ns(item, "end_time_unix_nano"); end_ns != 0 && at_ns != 0)
      json.key(kDurationMember).number(static_cast<std::int64_t>(end_ns - at_ns));
    write_event_members(item, json);
    for (; group != nullptr; group = group->outer) json.raw_members(group->members);
    json.key(kSignalMember).string(signal_.name).end_object();
    handle_(event_, at_us);
  }

  const Signal& signal_;
  const std::int64_t now_us_;
  const EventHandler& handle_;
  std::string service_;
  std::string event_;
};

}  // namespace

void split_request(const Signal& signal, std::string_view request, std::int64_t now_us, const EventHandler& handle) {
  RequestSplitter(signal, now_us, handle).visit({signal.request, request}, nullptr);
}

}  // namespace sluice::otlp
