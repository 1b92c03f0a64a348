// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace CLI {
class App;
}

namespace sluice::app {

// Gives `--help` its command groups, value names and examples. Call it before adding commands, which inherit the format.
void use_help_format(CLI::App& app);

}  // namespace sluice::app
