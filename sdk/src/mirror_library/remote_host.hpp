// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/abi/host.h>
#include <sluice/abi/lasting_conditions.h>
#include <sluice/abi/tables.h>

#include "channel.hpp"

namespace sluice::mirror {

// The host of the engine's Context. It forwards logs, conditions and tables to the library's caller.
class RemoteHost {
 public:
  RemoteHost(sluice_mirror_callback callback, std::string connector_key);
  RemoteHost(const RemoteHost&) = delete;
  RemoteHost& operator=(const RemoteHost&) = delete;

  [[nodiscard]] const sluice_host& abi() const { return host_; }

 private:
  static RemoteHost& of(void* self) { return *static_cast<RemoteHost*>(self); }
  // A host's functions do not throw. The result is missing after an error.
  static JsonValue send(void* self, std::string_view name, const Members& arguments) noexcept;
  static const void* extension(void* self, const char* id);
  static sluice_status request_lasting(void* self, const sluice_lasting_request* request, sluice_lasting_status* status);
  static void set_table(void* self, const sluice_table_status* table);

  Channel channel_;
  std::string connector_key_;
  sluice_host host_{};
  sluice_host_conditions conditions_{};
  sluice_host_lasting_conditions lasting_{};
  sluice_host_tables tables_{};
};

}  // namespace sluice::mirror
