export type { LoginThrottle } from '../../../platform/passwords/login-throttle.js'
