// SPDX-License-Identifier: Apache-2.0
#include <deque>
#include <memory>
#include <vector>

#include <sluice/blocks/batch.hpp>
#include <sluice/mirror/mirror.hpp>
#include <sluice/mirror/verify.hpp>

#include "../mirror/engine/record_pack.hpp"
#include "plain_calls.hpp"
#include "remote_host.hpp"
#include "remote_target.hpp"

namespace sluice::mirror {
namespace {

MirrorOptions decode_options(JsonValue options) {
  const auto flag = [&](std::string_view name) { return options[name].as_bool().value_or(false); };
  return {.record_error = text_member(options, "record_error"),
          .apply_truncates = flag("apply_truncates"),
          .create_tables = flag("create_tables"),
          .follow_migrations = flag("follow_migrations"),
          .rename_tables = flag("rename_tables"),
          .exclusive_targets = flag("exclusive_targets"),
          .applies_late_retries = flag("applies_late_retries"),
          .native_types = flag("native_types"),
          .keep_existing_rows = flag("keep_existing_rows")};
}

// Makes a sluice_assignment, sluice_batch or sluice_origin that points into `partition`.
template <typename Abi>
Abi decode_partition(JsonValue partition) {
  Abi abi{};
  abi.struct_size = sizeof(abi);
  abi.cluster_id_low = unsigned_value(partition["cluster_id_low"]);
  abi.cluster_id_high = unsigned_value(partition["cluster_id_high"]);
  abi.stream = abi_text(partition["stream"].text());
  abi.topic = abi_text(partition["topic"].text());
  abi.partition = static_cast<std::uint32_t>(unsigned_value(partition["partition"]));
  abi.incarnation = unsigned_value(partition["incarnation"]);
  return abi;
}

sluice_batch decode_batch(JsonValue message, const std::vector<sluice_record>& records) {
  auto abi = decode_partition<sluice_batch>(message);
  abi.epoch = unsigned_value(message["epoch"]);
  abi.record_stride = sizeof(sluice_record);
  abi.record_count = static_cast<std::uint32_t>(records.size());
  abi.records = records.data();
  return abi;
}

class LibraryInstance {
 public:
  LibraryInstance(sluice_mirror_callback callback, JsonValue message)
      : host_(callback, text_member(message, "connector_key")),
        target_(callback, static_cast<Atomicity>(unsigned_value(message["atomicity"])), message["decodes"].as_bool().value_or(false)),
        mirror_(target_, decode_options(message["options"]), context_) {}

  // Returns the result as JSON.
  [[nodiscard]] std::string serve(std::string_view call, JsonValue message, std::string_view data) {
    if (call == "accept") return accept(message, data);
    if (call == "accept_blocks") return accept_blocks(message, data);
    if (call == "maintain") return mirror_.maintain() ? "true" : "false";
    if (call == "verify") {
      const ActionRequest request{.name = message["name"].text(), .arguments = data};
      return verify_action(target_, context_, request, message["shared"].as_bool().value_or(false));
    }
    if (call == "checkpoint") {
      mirror_.checkpoint();
    } else {
      change_assignments(call == "assign", message["assignments"]);
    }
    return "null";
  }

 private:
  void change_assignments(bool adds, JsonValue assignments) {
    std::deque<sluice_assignment> abis;
    std::vector<Assignment> parts;
    for (const JsonValue each : assignments) {
      sluice_assignment& abi = abis.emplace_back(decode_partition<sluice_assignment>(each));
      abi.epoch = unsigned_value(each["epoch"]);
      abi.committed_next = unsigned_value(each["committed_next"]);
      parts.emplace_back(abi);
    }
    adds ? mirror_.assign(parts) : mirror_.revoke(parts);
  }

  // `packed` has the format of pack_record. "origins" lists those of the retried dead letters.
  [[nodiscard]] std::string accept(JsonValue message, std::string_view packed) {
    std::deque<UnpackedRecord> unpacked;
    std::vector<sluice_record> records;
    while (unpacked.emplace_back().read(packed)) records.push_back(unpacked.back().record().abi());
    std::deque<sluice_origin> origins;
    for (const JsonValue each : message["origins"]) {
      origins.push_back(decode_partition<sluice_origin>(each));
      origins.back().offset = unsigned_value(each["offset"]);
      records.at(unsigned_value(each["record"])).origin = &origins.back();
    }
    const sluice_batch abi = decode_batch(message, records);
    const Mirror::Accepted accepted = mirror_.accept(Batch(abi), static_cast<std::uint32_t>(unsigned_value(message["begin"])));
    return Members()
        .number("end", accepted.end)
        .json("rejection", accepted.rejection ? encode_outcome(*accepted.rejection) : "null")
        .object();
  }

  // `data` holds the blocks. "blocks" lists their sizes and ranges.
  [[nodiscard]] std::string accept_blocks(JsonValue message, std::string_view data) {
    std::vector<sluice_record> carriers;
    std::vector<sluice_row_range> ranges;
    for (const JsonValue each : message["blocks"]) {
      sluice_record& carrier = carriers.emplace_back();
      carrier.struct_size = sizeof carrier;
      carrier.flags = SLUICE_RECORD_HAS_PAYLOAD;
      carrier.offset = unsigned_value(each["offset"]);
      carrier.payload = abi_bytes(data.substr(0, unsigned_value(each["size"])));
      data.remove_prefix(carrier.payload.len);
      ranges.push_back(
          {static_cast<std::uint32_t>(unsigned_value(each["first"])), static_cast<std::uint32_t>(unsigned_value(each["count"]))});
    }
    const sluice_batch abi = decode_batch(message, carriers);
    return std::to_string(mirror_.accept_blocks(BlockBatch(abi, ranges.data())));
  }

  RemoteHost host_;
  Context context_{host_.abi()};
  RemoteTarget target_;
  Mirror mirror_;
};

std::string serve_library_call(void*& instance, sluice_mirror_callback callback, std::string_view text, std::string_view data) {
  JsonDocument document;
  const JsonValue message = document.parse(text);
  const std::string_view call = message["call"].text();
  if (call == "open") {
    instance = std::make_unique<LibraryInstance>(callback, message).release();
  } else if (call == "close") {
    std::default_delete<LibraryInstance>()(static_cast<LibraryInstance*>(std::exchange(instance, nullptr)));
  } else if (instance == nullptr) {
    if (auto result = serve_plain_call(callback, message, data)) return *std::move(result);
    throw FatalError("plugin.contract", "the mirror is closed");
  } else {
    return static_cast<LibraryInstance*>(instance)->serve(call, message, data);
  }
  return "null";
}

}  // namespace
}  // namespace sluice::mirror

void sluice_mirror_call(void** instance, sluice_mirror_callback callback, const sluice_text* message, const sluice_text* data) {
  namespace mirror = sluice::mirror;
  mirror::Members response;
  try {
    response.json("result", mirror::serve_library_call(*instance, callback, sluice::view(*message), sluice::view(*data)));
  } catch (const sluice::OutcomeError& error) {
    response.json("error", mirror::encode_outcome(error.outcome()));
  } catch (const std::exception& error) {
    response.json("error", mirror::encode_outcome({.code = "plugin.exception", .text = error.what()}));
  }
  const std::string text = mirror::Members().text("call", "return").json("response", response.object()).object();
  const sluice_text last = sluice::abi_text(text);
  const sluice_text no_data{};
  sluice_text unused{};
  callback(&last, &no_data, &unused);
}
