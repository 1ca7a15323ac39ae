import type { TestProjectInlineConfiguration } from 'vitest/config'

export function withBuiltModules(
  project: TestProjectInlineConfiguration,
): TestProjectInlineConfiguration
