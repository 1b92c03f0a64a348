// SPDX-License-Identifier: Apache-2.0
#include "remote_host.hpp"

#include <chrono>
#include <random>

#include <sluice/record.hpp>

namespace sluice::mirror {
namespace {

Members condition_members(const sluice_condition& condition) {
  return Members()
      .text("code", view(condition.code))
      .text("subject", view(condition.subject))
      .number("severity", condition.severity)
      .text("text", view(condition.text))
      .text("hint", view(condition.hint));
}

template <typename Clock, typename Unit>
std::int64_t time_since_epoch() {
  return std::chrono::duration_cast<Unit>(Clock::now().time_since_epoch()).count();
}

}  // namespace

RemoteHost::RemoteHost(sluice_mirror_callback callback, std::string connector_key)
    : channel_(callback), connector_key_(std::move(connector_key)) {
  host_.struct_size = sizeof(host_);
  host_.host_data = this;
  host_.name = host_.version = host_.build_id = "python";
  host_.connector_key = abi_text(connector_key_);
  host_.log_enabled = [](void*, std::int32_t) { return 1; };
  host_.log = [](void* self, std::int32_t level, const char*, std::uint32_t, sluice_text message) {
    send(self, "log", Members().number("level", level).text("text", view(message)));
  };
  host_.metric = [](void*, std::int32_t, sluice_text, sluice_text) { return 0U; };
  host_.counter_add = [](void*, std::uint32_t, std::uint64_t) {};
  host_.gauge_set = [](void*, std::uint32_t, double) {};
  host_.wake = [](void*) {};
  host_.retrying = [](void*, std::uint32_t, std::uint64_t, const sluice_outcome*) {};
  host_.monotonic_ns = [](void*) {
    return static_cast<std::uint64_t>(time_since_epoch<std::chrono::steady_clock, std::chrono::nanoseconds>());
  };
  host_.wall_us = [](void*) { return time_since_epoch<std::chrono::system_clock, std::chrono::microseconds>(); };
  host_.random = [](void*) {
    std::random_device device;
    return std::uniform_int_distribution<std::uint64_t>()(device);
  };
  host_.get_extension = &extension;

  conditions_.struct_size = sizeof(conditions_);
  conditions_.host_data = this;
  conditions_.set = [](void* self, const sluice_condition* condition) { send(self, "set_condition", condition_members(*condition)); };
  conditions_.clear = [](void* self, sluice_text code, sluice_text subject) {
    send(self, "clear_condition", Members().text("code", view(code)).text("subject", view(subject)));
  };
  lasting_ = {.struct_size = sizeof(lasting_), .reserved = 0, .host_data = this, .request = &request_lasting};
  tables_.struct_size = sizeof(tables_);
  tables_.host_data = this;
  tables_.set = &set_table;
  tables_.remove = [](void* self, sluice_text name) { send(self, "remove_table", Members().text("name", view(name))); };
}

JsonValue RemoteHost::send(void* self, std::string_view name, const Members& arguments) noexcept {
  try {
    return of(self).channel_.call(name, arguments);
  } catch (const std::exception&) {
    return {};
  }
}

const void* RemoteHost::extension(void* self, const char* id) {
  const std::string_view name(id);
  if (name == SLUICE_EXTENSION_CONDITIONS) return &of(self).conditions_;
  if (name == SLUICE_EXTENSION_LASTING_CONDITIONS) return &of(self).lasting_;
  return name == SLUICE_EXTENSION_TABLES ? &of(self).tables_ : nullptr;
}

sluice_status RemoteHost::request_lasting(void* self, const sluice_lasting_request* request, sluice_lasting_status* status) {
  Members arguments = condition_members(request->condition == nullptr ? sluice_condition{} : *request->condition);
  arguments.number("operation", request->operation).number("found_us", request->found_us).text("detail", view(request->detail));
  const JsonValue result = send(self, "lasting", arguments);
  if (!result.exists()) return SLUICE_FAILED;
  status->count = unsigned_value(result["count"]);
  status->found_us = result["found_us"].as_int64().value_or(0);
  status->acknowledged_before_us = result["acknowledged_before_us"].as_int64().value_or(0);
  status->detail_len = static_cast<std::uint32_t>(result["detail"].text().copy(status->detail, sizeof(status->detail)));
  return SLUICE_OK;
}

void RemoteHost::set_table(void* self, const sluice_table_status* table) {
  send(self, "set_table",
       Members()
           .text("name", view(table->name))
           .text("state", view(table->state))
           .number("rows_done", table->rows_done)
           .number("rows_total", table->rows_total)
           .number("lag_ms", table->lag_ms)
           .text("text", view(table->text))
           .text("hint", view(table->hint))
           .flag("needs_snapshot", (table->reserved & SLUICE_TABLE_NEEDS_SNAPSHOT) != 0));
}

}  // namespace sluice::mirror
