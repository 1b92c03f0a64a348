// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/builtin_registry.hpp"

#include <mutex>
#include <utility>

namespace sluice::format {
namespace {

struct BuiltinRegistrySlot {
  std::mutex mutex;
  BuiltinRegistry registry;
  std::string certificate;
};

BuiltinRegistrySlot& builtin_registry_slot() {
  static BuiltinRegistrySlot slot;
  return slot;
}

}  // namespace

void set_builtin_registry(BuiltinRegistry registry) {
  const std::lock_guard lock(builtin_registry_slot().mutex);
  builtin_registry_slot().registry = std::move(registry);
}

std::optional<BuiltinResponse> call_builtin_registry(const std::string& target, const std::string& body) {
  std::unique_lock lock(builtin_registry_slot().mutex);
  const BuiltinRegistry registry = builtin_registry_slot().registry;
  lock.unlock();
  if (!registry) return std::nullopt;
  return registry(target, body);
}

void set_builtin_registry_certificate(std::string file) {
  const std::lock_guard lock(builtin_registry_slot().mutex);
  builtin_registry_slot().certificate = std::move(file);
}

std::string builtin_registry_certificate() {
  const std::lock_guard lock(builtin_registry_slot().mutex);
  return builtin_registry_slot().certificate;
}

}  // namespace sluice::format
