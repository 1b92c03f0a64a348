// SPDX-License-Identifier: Apache-2.0
// The functions behind sluice_entry_v1, over the registrations that SLUICE_PLUGIN defines.
#include <string>
#include <vector>

#include <sluice/abi/config_validator.h>
#include <sluice/abi/traits.h>
#include <sluice/json_document.hpp>
#include <sluice/plugin.hpp>

#include "thunk.hpp"

namespace sluice::detail {

// The text of the connector's job.toml, or null. sluice_add_connector generates a definition that replaces the weak one.
const char* job_declaration(const char* connector_id);

namespace {

const Registration* registration_at(std::uint32_t index) {
  const auto all = registrations();
  return index < all.size() ? &all[index] : nullptr;
}

const sluice_descriptor* factory_descriptor(std::uint32_t index) noexcept {
  const Registration* registration = registration_at(index);
  return registration == nullptr ? nullptr : &registration->descriptor;
}

std::string declaration_of(const Registration& registration) {
  constexpr const char* kKindNames[] = {"", "bytes", "objects", "rows", "changes"};
  const char* const file = job_declaration(registration.descriptor.id);
  if (file != nullptr && registration.records.kind == RecordKind::kObjects) return file;  // the default
  const std::string kind = kKindNames[static_cast<std::size_t>(registration.records.kind)];
  const char* const deletes = registration.records.deletes ? "sends_deletes = true\n" : "";
  return (kind.empty() ? "" : "produces = \"" + kind + "\"\n") + deletes + (file == nullptr ? "" : file);
}

sluice_status factory_config_schema(std::uint32_t index, const sluice_bytes_writer* out) noexcept {
  try {
    const Registration* registration = registration_at(index);
    if (registration == nullptr) return SLUICE_FAILED;
    std::string schema = registration->schema();
    if (const std::string job = declaration_of(*registration); !job.empty()) {
      std::string member = R"(,"x-sluice-job":)";
      append_json_string(job, member);
      schema.insert(schema.rfind('}'), member);
    }
    return out->write(out->host_data, schema.data(), schema.size());
  } catch (...) {
    return SLUICE_FAILED;
  }
}

// null with a reason, or what `make` made.
template <typename Make>
auto created(const sluice_outcome_writer* failure, Make&& make) noexcept -> decltype(make()) {
  try {
    return make();
  } catch (...) {
    report_thrown("config_schema", false, report_to(failure));
    return nullptr;
  }
}

const Registration& registration_of_kind(std::uint32_t index, std::int32_t kind) {
  const Registration* registration = registration_at(index);
  if (registration == nullptr) throw FatalError("host.contract", "there is no connector " + std::to_string(index));
  if (registration->descriptor.kind != kind) {
    throw FatalError("host.contract", std::string(registration->descriptor.id) + " is a " + (kind == SLUICE_KIND_SINK ? "source" : "sink"));
  }
  return *registration;
}

const sluice_sink* factory_create_sink(std::uint32_t index, const sluice_host* host, const sluice_outcome_writer* failure) noexcept {
  return created(failure, [&] { return create_sink(registration_of_kind(index, SLUICE_KIND_SINK), *host); });
}

const sluice_source* factory_create_source(std::uint32_t index, const sluice_host* host, const sluice_outcome_writer* failure) noexcept {
  return created(failure, [&] { return create_source(registration_of_kind(index, SLUICE_KIND_SOURCE), *host); });
}

sluice_status validate_config(std::uint32_t index, sluice_text config_json, const sluice_outcome_writer* failure) noexcept {
  try {
    const Registration* registration = registration_at(index);
    if (registration == nullptr) throw FatalError("host.contract", "there is no connector " + std::to_string(index));
    registration->validate(view(config_json));
    return SLUICE_OK;
  } catch (...) {
    report_thrown("validate_config", false, report_to(failure));
    return SLUICE_FAILED;
  }
}

std::uint64_t traits_flags(std::uint32_t index) noexcept {
  const Registration* registration = registration_at(index);
  if (registration == nullptr) return 0;
  return (registration->can_wait ? SLUICE_TRAIT_CAN_WAIT : 0) | (registration->writes_objects ? SLUICE_TRAIT_WRITES_OBJECTS : 0) |
         (registration->drains ? SLUICE_TRAIT_DRAINS : 0);
}

const sluice_action* traits_action(std::uint32_t index, std::uint32_t number) noexcept {
  const Registration* registration = registration_at(index);
  return registration != nullptr && number < registration->actions.size() ? &registration->actions[number] : nullptr;
}

const std::vector<sluice_code>& abi_codes() {
  static const std::vector<sluice_code> all = [] {
    std::vector<sluice_code> codes;
    for (const CodeList list : code_lists()) {
      for (const Code& code : list)
        codes.push_back({sizeof(sluice_code), static_cast<std::int32_t>(code.kind), code.name, code.explanation});
    }
    return codes;
  }();
  return all;
}

const sluice_code* code_at(std::uint32_t number) noexcept {
  return number < abi_codes().size() ? &abi_codes()[number] : nullptr;
}

}  // namespace

// SLUICE_CODES replaces this definition.
[[gnu::weak]] std::span<const CodeList> code_lists() {
  return {};
}

[[gnu::weak]] const char* job_declaration(const char* /*connector_id*/) {
  return nullptr;
}

sluice_status entry_init(const sluice_host* /*host*/, const sluice_outcome_writer* failure) noexcept {
  // Makes the registrations now, where a failure has somebody to be told to.
  try {
    (void)abi_codes();
    if (!registrations().empty()) return SLUICE_OK;
  } catch (...) {
    report_thrown("init", false, report_to(failure));
    return SLUICE_FAILED;
  }
  const sluice_outcome none = plain_outcome(OutcomeClass::kFatal, "plugin.empty", "the plugin contains no connector");
  failure->fail(failure->host_data, &none);
  return SLUICE_FAILED;
}

void entry_deinit() noexcept {}

const void* entry_get_factory(const char* factory_id) noexcept {
  static constexpr sluice_config_validator kValidator = {sizeof(sluice_config_validator), 0, validate_config};
  if (std::string_view(factory_id) == SLUICE_CONFIG_VALIDATOR_ID) return &kValidator;
  static constexpr sluice_traits_factory kTraits = {sizeof(sluice_traits_factory), 0, traits_flags, traits_action};
  if (std::string_view(factory_id) == SLUICE_TRAITS_FACTORY_ID) return &kTraits;
  static constexpr sluice_codes_factory kCodes = {sizeof(sluice_codes_factory), 0, code_at};
  if (std::string_view(factory_id) == SLUICE_CODES_FACTORY_ID) return &kCodes;
  static const sluice_connector_factory factory = {sizeof(sluice_connector_factory),
                                                   static_cast<std::uint32_t>(registrations().size()),
                                                   factory_descriptor,
                                                   factory_config_schema,
                                                   factory_create_sink,
                                                   factory_create_source};
  return std::string_view(factory_id) == SLUICE_CONNECTOR_FACTORY_ID ? &factory : nullptr;
}

}  // namespace sluice::detail
