export { promised, promisedVoid } from '../../store/backend/promised.js'
