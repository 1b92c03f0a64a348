// SPDX-License-Identifier: Apache-2.0
#include <array>

#include "runtime/plugin/plugin.hpp"

namespace sluice::plugin {

const ErrorInfo& error_info(Errc code) {
  using enum ErrorKind;
  static constexpr std::array<ErrorInfo, 19> kTable{{
      {"plugin.not_found", kNotFound,
       "No such plugin file. The message lists every place searched. Correct the name, run `sluice plugin install DIR`, or add the "
       "directory to `[plugins] path` in "
       "sluice.toml and restart the daemon: `sluice reload` does not apply that setting."},
      {"plugin.not_a_library", kInvalidInput,
       "The file is not a shared library. Point `plugin` at the .so that the build of the connector made."},
      {"plugin.wrong_architecture", kInvalidInput, "The library was built for another processor or word size. Build it for this machine."},
      {"plugin.missing_library", kInvalidInput,
       "The plugin needs a shared library or a Python module that is not installed. Install the one that the message names. A Python "
       "project lists its packages in `dependencies` in pyproject.toml."},
      {"plugin.no_entry_symbol", kInvalidInput,
       "The library does not export sluice_entry_v1: it is not a Sluice plugin, or one of another major version of the interface."},
      {"plugin.too_new", kInvalidInput,
       "The plugin needs a newer plugin interface than this Sluice has. Update Sluice, or build the plugin with the older SDK."},
      {"plugin.too_old", kInvalidInput,
       "The plugin was built with an ABI version that Sluice no longer supports. Rebuild it with the current SDK."},
      {"plugin.build_mismatch", kInvalidInput, "The plugin was built with a draft of the plugin ABI. Rebuild it with the current SDK."},
      {"plugin.refused", kInvalidInput,
       "The plugin's init function failed, or its Python file could not be imported. The message gives the reason. Fix the plugin or put "
       "the previous file back, then run `sluice reload`."},
      {"plugin.crashed", kInvalidInput,
       "The plugin crashed in the child process that probes it, so it is not loaded. The message has the signal and its last output: "
       "report it to its author."},
      {"plugin.timeout", kInvalidInput,
       "The plugin timed out in the child process that probes it. The daemon tries again by itself. If the plugin is always slow, raise "
       "`[plugins] probe_timeout` or report it to its author: loading must not block, and open must respect its deadline."},
      {"plugin.sanitizer_mismatch", kInvalidInput,
       "The plugin was built with another sanitizer than this Sluice. Build both with the same preset."},
      {"plugin.no_such_connector", kInvalidInput,
       "The plugin has no connector of that name and type. `sluice plugin inspect` lists its connectors."},
      {"plugin.unsupported_extension", kInvalidInput, "The connector cannot work without an extension that this Sluice does not have."},
      {"plugin.writable_by_others", kInvalidInput,
       "Another user of this machine can modify the file, and plugins run with the daemon's privileges. Remove write permission for group "
       "and "
       "others."},
      {"plugin.load_failed", kGiveUp, "The dynamic loader could not load the library. The message gives the reason."},
      {"plugin.bad_descriptor", kInvalidInput,
       "The plugin's descriptor or configuration schema is malformed. Report it to the plugin's author with the message."},
      {"plugin.no_interpreter", kNotFound,
       "A Python plugin needs Python 3.11 or later. Install it, create a .venv beside the plugin, or set `[plugins] python` in "
       "sluice.toml."},
      {"plugin.version_mismatch", kInvalidInput,
       "No installed version of the plugin matches the connector's `plugin_version`. Install that version, or change the key."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::plugin
