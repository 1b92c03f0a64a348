// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/user_state.hpp"

#include <pwd.h>
#include <unistd.h>

namespace sluice::config {
namespace fs = std::filesystem;

Result<fs::path> user_state_directory(const Environment& environment) {
  if (const auto state = environment.find("XDG_STATE_HOME"); state != environment.end() && state->second.starts_with('/'))
    return fs::path(state->second);
  if (const auto home = environment.find("HOME"); home != environment.end() && home->second.starts_with('/'))
    return fs::path(home->second) / ".local/state";
  if (const passwd* const account = getpwuid(geteuid())) return fs::path(account->pw_dir) / ".local/state";
  return fail(sluice::Errc::kNotFound, "this user has no home directory; set XDG_STATE_HOME to a writable directory");
}

}  // namespace sluice::config
